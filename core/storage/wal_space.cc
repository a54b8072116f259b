// The log on a full disk. The log allocates space in advance: each segment completely, while most
// of the previous one is still free. So no other program can take this space, and a write inside a
// segment needs no new space. If the next segment cannot be created, only the rest of the current
// one is left. The last part of that is the reserve:
//   - Client writes must not use it.
//   - Commands from the leader may use half of it. Otherwise a follower with slightly less space
//     than the leader could not accept the leader's last entries, nor the first one of the next
//     leader.
//   - Other entries, such as a new leader's first one, may use three quarters.
//   - Term and vote may use all of it.
//
// An entry is appended only if it fits into the allocated space together with everything that waits
// before it. So term and vote never wait behind an entry that does not fit. (Rare exceptions:
// large entries that arrive while a segment is being created, and entries that arrive while the
// format is being raised, if the disk then refuses the segment or the identity.)
#include <algorithm>

#include "core/base/limits.h"
#include "core/storage/wal.h"
#include "core/storage/wal_format.h"

namespace vesper::storage {

namespace {

constexpr std::size_t kRecordKindBytes = 1;

std::uint64_t framed_record(std::size_t record_bytes) {
  return format::framed_bytes(kRecordKindBytes + record_bytes);
}

std::uint64_t kept_from(Wal::Use use, const WalOptions& options) {
  const std::uint64_t reserve = std::min(limits::kReserveBytes, options.segment_bytes / 4);
  switch (use) {
    case Wal::Use::kClientWrite:
      return reserve;
    case Wal::Use::kEntry:
      return reserve / 2;
    case Wal::Use::kProtocolEntry:
      return reserve / 4;
  }
  VESPER_UNREACHABLE();
}

}  // namespace

bool Wal::has_room(Use use, std::size_t record_bytes) const {
  if (!is_limited()) return true;
  const std::uint64_t needed = kept_from(use, options_) + framed_record(record_bytes);
  if (room() >= needed) return true;
  // The entry needs its own, larger segment, and the disk has not refused that yet.
  // The next one may be from a time with little space.
  const std::uint64_t usual =
      next_.is_there ? std::min(next_.bytes, options_.segment_bytes) : options_.segment_bytes;
  return !is_full() && needed > format::groups_end(usual) - format::kGroupsBegin;
}

void Wal::promise(std::size_t record_bytes) {
  promised_ += framed_record(record_bytes);
}

// If the next segment exists, only its space counts: whatever does not fit here goes there.
std::uint64_t Wal::room() const {
  if (refused_ || repair_waits_ || raise_.is_refused) return 0;
  const std::uint64_t held = next_.is_there ? format::groups_end(next_.bytes) - format::kGroupsBegin
                                            : format::groups_end(at_.segment_bytes) - at_.offset;
  std::uint64_t taken = promised_;
  for (const Group& group : groups_) {
    taken += format::framed_bytes(group.bytes.size() - format::kHeadBytes);
  }
  return held > taken ? held - taken : 0;
}

Wal::Footprint Wal::footprint() const {
  const std::uint64_t closed = spans_.back().begin - spans_.front().begin;
  const bool has_next = next_.is_there || (next_.is_asked && next_ticket_ != 0);
  Footprint log{.allocated = closed + at_.segment_bytes + (has_next ? next_.bytes : 0),
                .filled = closed + at_.offset,
                .current = at_.segment_bytes,
                .next = next_.is_there ? next_.bytes : 0};
  std::uint64_t segment_end = closed + at_.segment_bytes;
  for (const Group& group : groups_) {
    const std::uint64_t bytes = format::framed_bytes(group.bytes.size() - format::kHeadBytes);
    // A group that does not fit leaves the rest of the segment unused.
    if (log.filled + bytes + format::kClosingBytes > segment_end) {
      log.filled = segment_end + format::kGroupsBegin;
      segment_end = std::max(segment_end + options_.segment_bytes,
                             log.filled + bytes + format::kClosingBytes);
    }
    log.filled += bytes;
  }
  // Without a snapshot, even a segment without entries stays.
  if (spans_.size() > 1 && spans_[1].has_group)
    log.oldest_end = std::max(spans_[0].last_entry, Index(1));
  return log;
}

// The next flush removes it first, and then makes the new one.
void Wal::replace_next() {
  if (!next_.is_there || pending_bytes() > 0) return;
  leftovers_.insert(leftovers_.begin(), format::segment_name(at_.segment + 1));
  next_ = {};
}

void Wal::end_current() {
  if (next_.is_there && pending_bytes() == 0) open_group(0).begins_segment = true;
}

void Wal::try_again() {
  raise_.waits = false;
  repair_waits_ = false;
  if (refused_) refused_->waits = false;
  if (is_full() && !next_.is_there && next_ticket_ == 0) next_.is_asked = false;
}

void Wal::on_refused(DiskDone done) {
  space_ = Space::kRefused;
  if (done.batch.lane == DiskLane::kBackground) {
    if (done.batch.ticket == next_ticket_) next_ticket_ = 0;
    // A partly created segment only wastes space, so it is removed.
    for (const DiskOp& op : done.batch.ops) {
      if (const auto* create = std::get_if<CreateFile>(&op)) leftovers_.push_back(create->name);
    }
    return;
  }
  VESPER_CHECK(flight_ && flight_->ticket == done.batch.ticket);
  const std::size_t bytes = std::exchange(flight_bytes_, 0);
  const WriteId last = std::exchange(flight_, std::nullopt)->last;
  if (std::exchange(raise_.in_flight, std::nullopt)) {
    raise_.is_refused = raise_.waits = true;
    return;
  }
  const auto is_write = [](const DiskOp& op) { return std::holds_alternative<WriteFile>(op); };
  const auto written = std::find_if(done.batch.ops.rbegin(), done.batch.ops.rend(), is_write);
  VESPER_CHECK(written != done.batch.ops.rend());
  auto& write = std::get<WriteFile>(*written);
  if (bytes == 0) {
    // The batch was itself a repair.
    repair_ = Repair{.offset = write.offset, .bytes = std::move(write.bytes), .last = last};
    repair_waits_ = true;
    return;
  }
  repair_ = Repair{.offset = write.offset,
                   .bytes = std::vector<std::byte>(write.bytes.size()),
                   .last = WriteId()};
  refused_ = Refused{.batch = std::move(done.batch), .last = last, .bytes = bytes};
}

void Wal::on_given() {
  if (next_.is_there && !refused_ && !repair_ && !raise_.is_refused) space_ = Space::kGiven;
}

// Submits what the disk refused before. Returns whether nothing else may be written now.
bool Wal::submit_refused() {
  if (repair_waits_) return true;
  if (!refused_ || repair_) return false;
  if (refused_->waits) return true;
  Refused again = *std::exchange(refused_, std::nullopt);
  again.batch.ticket = ++last_ticket_;
  flight_ = Flight{.ticket = again.batch.ticket, .last = again.last};
  flight_bytes_ = again.bytes;
  disk_->submit(std::move(again.batch));
  return true;
}

// Segments one at a time, the newest first: a crash must not leave a gap between them.
std::vector<DiskOp> Wal::removal_of_leftovers() {
  std::vector<DiskOp> ops;
  const std::vector<std::string> names = std::exchange(leftovers_, {});
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    ops.emplace_back(RemoveFile{*name});
    if (format::segment_of(*name)) ops.emplace_back(SyncDirectory{});
  }
  return ops;
}

}  // namespace vesper::storage
