#include "core/storage/wal_reader.h"

#include <fmt/format.h>

#include "core/storage/wal_format.h"

namespace vesper::storage {

namespace {

// Adds the entries of a group's body to `run`. False: a record is invalid.
bool add_entries(ByteView body, std::vector<raft::Entry>& run) {
  while (!body.empty()) {
    auto record = take_record(body);
    if (!record.ok()) return false;
    auto* const entry = std::get_if<raft::Entry>(&record.value());
    if (entry == nullptr) continue;
    // After a record of kind kTruncation or kRestart, the entries' indexes jump. To keep `run`
    // consecutive, this loop drops entries from its end until the new entry directly follows.
    while (!run.empty() && run.back().index().next() != entry->index()) run.pop_back();
    run.push_back(std::move(*entry));
  }
  return true;
}

}  // namespace

Result<LogRecord::Content> take_record(ByteView& body) {
  ByteReader in(body);
  LogRecord::Content record;
  switch (static_cast<format::RecordKind>(in.u8())) {
    case format::RecordKind::kHardState:
      record = format::read_hard_state(in);
      break;
    case format::RecordKind::kTruncation:
      record = LogRecord::Truncation{Index(in.u64())};
      break;
    case format::RecordKind::kRestart:
      record = LogRecord::Restart{format::read_position(in)};
      break;
    case format::RecordKind::kLogEnd:
      record = LogRecord::LogEnd{Index(in.u64())};
      break;
    case format::RecordKind::kCommit:
      record = LogRecord::Commit{Index(in.u64()), false};
      break;
    case format::RecordKind::kFence:
      record = LogRecord::Commit{Index(in.u64()), true};
      break;
    case format::RecordKind::kEntry: {
      const ByteView rest = body.subspan(in.offset());
      std::size_t size = raft::Entry::kHeaderBytes;
      if (size <= rest.size()) size += load_little<std::uint32_t>(rest.data());
      // The entry gets its own copy, because a slice would keep the whole read buffer in memory.
      auto entry = raft::Entry::decode(SharedBytes::copy_of(in.bytes(size)));
      if (!entry.ok()) return entry.error();
      record = std::move(entry.value());
      break;
    }
    default:
      return Error{ErrorCode::kInvalid, "an unknown kind of record"};
  }
  if (!in.ok()) return Error{ErrorCode::kInvalid, "a record is cut short"};
  body = body.subspan(in.offset());
  return record;
}

// The read uses the disk's background queue, as the removal of segments does. So a later removal
// cannot overtake the read.
void WalReader::request(LogPosition entry) {
  const WalIndex::Extent& extent = wal_.index().find(entry.index);
  for (const auto& [ticket, read] : reads_) {
    if (read.extent.first == extent.first) return;
  }
  DiskBatch batch{DiskLane::kBackground, ++last_ticket_, {}};
  batch.ops.emplace_back(ReadFile{format::segment_name(extent.segment), extent.range.offset,
                                  std::vector<std::byte>(extent.range.size)});
  reads_.emplace(batch.ticket, Read{entry, extent});
  disk_.submit(std::move(batch));
}

Result<std::vector<raft::Entry>> WalReader::on_disk_done(const DiskDone& done) {
  const auto read = reads_.extract(done.batch.ticket);
  VESPER_CHECK(!read.empty());
  VESPER_TRY(done.status);
  return decode(read.mapped(), std::get<ReadFile>(done.batch.ops.front()).bytes);
}

std::uint64_t WalReader::memory() const {
  std::uint64_t sum = 0;
  for (const auto& [ticket, read] : reads_) sum += read.extent.range.size;
  return sum;
}

Status WalReader::scan(const raft::Log& log, Index after, const Visit& visit) const {
  Index next = after.next();
  while (next <= log.evicted()) {
    const Read read{log.position_at(next), wal_.index().find(next)};
    const auto bytes =
        disk_.read_range(format::segment_name(read.extent.segment), read.extent.range);
    if (!bytes.ok()) return bytes.error();
    const auto run = decode(read, bytes.value().view());
    if (!run.ok()) return run.error();
    for (const raft::Entry& entry : run.value()) {
      if (entry.index() != next || !log.contains(entry.position())) continue;
      // If a later extent has a newer copy of this entry, the scan continues in that extent.
      if (wal_.index().find(next).first != read.extent.first) break;
      if (!visit(entry)) return {};
      next = next.next();
    }
  }
  while (next <= log.last_index() && visit(log.at(next))) next = next.next();
  return {};
}

Result<std::vector<raft::Entry>> WalReader::decode(const Read& read, ByteView bytes) const {
  const auto damaged = [&](std::size_t at, const char* what) {
    return Error{ErrorCode::kCorruption,
                 fmt::format("{} at offset {}: entry {} cannot be read back: {}",
                             format::segment_name(read.extent.segment),
                             read.extent.range.offset + at, read.entry.index.value(), what)};
  };
  std::vector<raft::Entry> run;
  std::vector<std::byte> buffer;
  for (std::size_t at = 0; at < bytes.size();) {
    const auto group = format::decode_group(bytes.subspan(at), wal_.incarnation());
    if (!group || group->head.place.segment != read.extent.segment ||
        !add_entries(format::unmask(group->head, group->body, buffer), run)) {
      return damaged(at, "the group does not verify");
    }
    at += static_cast<std::size_t>(format::framed_bytes(group->head.body_bytes));
  }
  const auto is_it = [&](const raft::Entry& each) { return each.position() == read.entry; };
  if (std::none_of(run.begin(), run.end(), is_it)) return damaged(0, "other entries are here");
  return run;
}

}  // namespace vesper::storage
