#include "core/storage/wal.h"

#include <algorithm>

#include "core/storage/wal_format.h"

namespace vesper::storage {

namespace {

// The limit for a group's body. Larger groups gain little from sharing a sync, and delay the next
// one.
constexpr std::size_t kGroupBodyBytes = 1024 * 1024;
// Zeros in a new segment spare each sync a change of metadata. With such groups, syncs are so few
// that writing the segment twice costs more.
constexpr std::uint64_t kLargeGroupBytes = 64 * 1024;
// Buffers kept for reuse: the batch in flight, the group that is being filled, and one more.
constexpr std::size_t kSpareBuffers = 3;
constexpr std::size_t kTruncationBytes = 8;
constexpr std::size_t kLogEndBytes = 8;
constexpr std::size_t kCommitBytes = 8;
constexpr std::size_t kKindBytes = 1;

void append_record(format::RecordKind kind, ByteWriter& out) {
  out.u8(static_cast<std::uint8_t>(kind));
}

void append_hard_state(const raft::HardState& hard_state, ByteWriter& out) {
  append_record(format::RecordKind::kHardState, out);
  format::append_hard_state(hard_state, out);
}

void append_restart(LogPosition position, ByteWriter& out) {
  append_record(format::RecordKind::kRestart, out);
  format::append_position(position, out);
}

void append_entry(const raft::Entry& entry, ByteWriter& out) {
  append_record(format::RecordKind::kEntry, out);
  out.bytes(entry.record().view());
}

// Adds head, padding and mark. `group` contains space for the head, then the body.
void seal(const format::Mark& mark, Incarnation incarnation, std::vector<std::byte>& group) {
  format::write_head(mark.place, incarnation, group);
  group.resize(format::round_to_sectors(group.size()), format::kPadding);
  format::append_mark(mark, incarnation, group);
}

}  // namespace

std::vector<DiskOp> Wal::format(const Identity& identity, const WalOptions& options) {
  VESPER_CHECK(options.segment_bytes >= kSegmentBytesMin);
  VESPER_CHECK(options.segment_bytes % kSectorBytes == 0);
  std::vector<DiskOp> ops;
  format::add_create_segment(identity, format::kFirstSegment, options.segment_bytes, ops);
  return ops;
}

std::vector<DiskOp> Wal::format(const Identity& identity, const WalOptions& options,
                                const raft::HardState& hard_state,
                                std::span<const raft::Entry> entries, LogPosition snapshot) {
  std::vector<std::byte> group(format::kHeadBytes);
  ByteWriter out(group);
  append_hard_state(hard_state, out);
  if (snapshot != LogPosition()) append_restart(snapshot, out);
  for (const raft::Entry& entry : entries) append_entry(entry, out);
  seal({.place = {.segment = format::kFirstSegment, .sequence = 1},
        .group_offset = format::kGroupsBegin,
        .hard_state = hard_state},
       identity.incarnation, group);
  VESPER_CHECK(format::kGroupsBegin + group.size() <= format::groups_end(options.segment_bytes));

  std::vector<DiskOp> ops = format(identity, options);
  const std::string name = format::segment_name(format::kFirstSegment);
  ops.push_back(WriteFile{name, format::kGroupsBegin, std::move(group)});
  ops.push_back(SyncFile{name});
  return ops;
}

// --- Appending ---

std::vector<std::byte> Wal::take_buffer() {
  std::vector<std::byte> buffer;
  if (!spare_buffers_.empty()) {
    buffer = std::move(spare_buffers_.back());
    spare_buffers_.pop_back();
  }
  buffer.assign(format::kHeadBytes, std::byte{0});
  return buffer;
}

// The group for the next record. A record that is larger than the limit gets its own group.
Wal::Group& Wal::open_group(std::size_t record_bytes) {
  // A quarter of a segment, so that small segments are not left half empty by one large group.
  const auto most = std::min<std::uint64_t>(kGroupBodyBytes, options_.segment_bytes / 4);
  const bool is_full = !groups_.empty() && groups_.back().bytes.size() > format::kHeadBytes &&
                       groups_.back().bytes.size() + record_bytes > most;
  if (groups_.empty() || is_full)
    groups_.push_back({take_buffer(), last_append_, appended_, Index()});
  return groups_.back();
}

void Wal::append(const raft::Ready& ready) {
  VESPER_CHECK(ready.write > last_append_);
  if (ready.hard_state) {
    appended_.hard_state = *ready.hard_state;
    put_hard_state();
  }
  if (ready.restart_after) restart_after(*ready.restart_after);
  if (ready.truncate_from) {
    Group& group = open_group(kKindBytes + kTruncationBytes);
    ByteWriter out(group.bytes);
    append_record(format::RecordKind::kTruncation, out);
    out.u64(ready.truncate_from->value());
    group.state.end = appended_.end = ready.truncate_from->previous();
    dropping_sequence_ = at_.sequence + groups_.size() - 1;
  }
  for (const raft::Entry& entry : ready.entries) {
    Group& group = open_group(kKindBytes + entry.record().size());
    ByteWriter out(group.bytes);
    append_entry(entry, out);
    group.format = raise_.wanted;
    group.extent.note(entry.index(), entry.record().size());
    group.last_entry = std::max(group.last_entry, entry.index());
    group.state.end = appended_.end = entry.index();
  }
  VESPER_CHECK(!groups_.empty());
  last_append_ = ready.write;
  groups_.back().last = ready.write;
}

std::uint64_t Wal::append(LogRecord::Commit commit) {
  VESPER_CHECK(commit.index <= appended_.end);
  Group& group = open_group(kKindBytes + kCommitBytes);
  ByteWriter out(group.bytes);
  append_record(commit.is_fence ? format::RecordKind::kFence : format::RecordKind::kCommit, out);
  out.u64(commit.index.value());
  return group.state.commits = ++appended_.commits;
}

void Wal::put_hard_state() {
  Group& group = open_group(kKindBytes + format::kHardStateBytes);
  ByteWriter out(group.bytes);
  append_hard_state(appended_.hard_state, out);
  group.state.hard_state = appended_.hard_state;
}

void Wal::restart_after(LogPosition position) {
  Group& group = open_group(kKindBytes + format::kPositionBytes);
  ByteWriter out(group.bytes);
  append_restart(position, out);
  group.format = raise_.wanted;
  group.state.end = appended_.end = position.index;
  dropping_sequence_ = at_.sequence + groups_.size() - 1;
}

// --- Writing ---

bool Wal::fits_here(std::uint64_t framed) const {
  return at_.offset + framed <= format::groups_end(at_.segment_bytes);
}

// A new segment must not take the space that the identity waits for.
bool Wal::needs_next() const {
  return !next_.is_there && !next_.is_asked && !raise_.is_refused;
}

// In the background lane: creating a segment takes longer than a sync of the log.
void Wal::ask_for_next(std::uint64_t segment_bytes) {
  DiskBatch batch{DiskLane::kBackground, ++last_ticket_, removal_of_leftovers()};
  format::add_create_segment(identity_, at_.segment + 1, segment_bytes, batch.ops,
                             usual_group_bytes_ < kLargeGroupBytes);
  next_ = {.bytes = segment_bytes, .is_there = false, .is_asked = true};
  next_ticket_ = batch.ticket;
  disk_->submit(std::move(batch));
}

// The closing is durable before the first group of the next segment is written.
void Wal::move_to_next(DiskBatch& batch) {
  VESPER_CHECK(next_.is_there);
  spans_.push_back({.segment = at_.segment + 1, .begin = spans_.back().begin + at_.segment_bytes});
  const std::string name = format::segment_name(at_.segment);
  batch.ops.push_back(
      WriteFile{name, format::groups_end(at_.segment_bytes),
                format::encode_closing({at_.segment, at_.sequence}, identity_.incarnation)});
  batch.ops.push_back(SyncFile{name});
  at_ = {.segment = at_.segment + 1,
         .segment_bytes = next_.bytes,
         .offset = format::kGroupsBegin,
         .sequence = at_.sequence};
  next_ = {};
}

// Repeats the state at the end of the earlier segments, because they may be removed or lost.
void Wal::begin_segment_with(Group& group) const {
  std::vector<std::byte> records;
  ByteWriter out(records);
  append_hard_state(submitted_.hard_state, out);
  append_record(format::RecordKind::kLogEnd, out);
  out.u64(submitted_.end.value());
  group.bytes.insert(group.bytes.begin() + format::kHeadBytes, records.begin(), records.end());
}

// If the first group does not fit into an empty segment, writes a group with only the state there.
// A segment must not stay empty before another one: the earlier ones could never be removed.
void Wal::submit_beginning() {
  groups_.push_front({take_buffer(), WriteId(), submitted_, Index()});
  if (dropping_sequence_ != 0) ++dropping_sequence_;
  begin_segment_with(groups_.front());
  submit_group({});
}

// Removes one segment at a time: a crash may undo removals in any order, and a gap between segments
// is damage. Without a snapshot all segments stay, even those with only terms and votes, because
// only a snapshot explains why the beginning of a log is missing. The disk goes on after a failed
// batch, so the next removal is not submitted before the last one has succeeded.
//
// If entries were dropped, the record of that must be durable first. Otherwise a log that
// contradicts the snapshot could look like one that matches it.
void Wal::compact(Index to) {
  if (to == Index(0)) return;
  // Segments that end before entry `to` can be removed at once: recovery needs only that entry to
  // compare log and snapshot. On a full disk they may be the only space for the record.
  const bool is_dropping = dropping_sequence_ != 0;
  if (is_dropping || removal_ticket_ != 0) compact_to_ = to;
  if (removal_ticket_ != 0) return;
  const Index last = is_dropping ? to.previous() : to;
  std::vector<DiskOp> ops;
  while (spans_.size() > 1 && spans_[0].last_entry <= last && spans_[1].has_group) {
    ops.emplace_back(RemoveFile{format::segment_name(spans_.front().segment)});
    ops.emplace_back(SyncDirectory{});
    index_.remove_segment(spans_.front().segment);
    spans_.pop_front();
  }
  if (ops.empty()) return;
  submit_beside(std::move(ops));
  removal_ticket_ = last_ticket_;
}

void Wal::begin_doubt(const Doubt& doubt) {
  doubt_.ends = false;
  submit_beside(write_doubt(doubt, identity_.incarnation));
  doubt_.ticket = last_ticket_;
}

void Wal::submit_beside(std::vector<DiskOp> ops) {
  disk_->submit({DiskLane::kBackground, ++last_ticket_, std::move(ops)});
}

// A batch in the log's lane that contains no group.
void Wal::submit_alone(std::vector<DiskOp> ops, WriteId last) {
  DiskBatch batch{DiskLane::kLog, ++last_ticket_, std::move(ops)};
  flight_ = Flight{batch.ticket, last};
  disk_->submit(std::move(batch));
}

void Wal::raise_format(ClusterVersion version) {
  VESPER_CHECK(version <= kNewestVersion);
  raise_.wanted = std::max(raise_.wanted, version);
}

void Wal::submit_raise() {
  Identity raised = identity_;
  raised.format = raise_.wanted;
  raise_.in_flight = raise_.wanted;
  submit_alone(write_identity(raised));
}

// Writes the last sector first and syncs it, because a group's mark ends there. Otherwise, if a
// full disk takes only a part of the zeros, a valid mark would make the torn tail look like damage.
void Wal::submit_repair() {
  const std::string name = format::segment_name(at_.segment);
  std::vector<std::byte>& bytes = repair_->bytes;
  std::vector<DiskOp> ops;
  if (bytes.size() > kSectorBytes) {
    const std::size_t last = bytes.size() - kSectorBytes;
    ops.emplace_back(WriteFile{
        name, repair_->offset + last,
        std::vector<std::byte>(bytes.begin() + static_cast<std::ptrdiff_t>(last), bytes.end())});
    ops.emplace_back(SyncFile{name});
  }
  ops.emplace_back(WriteFile{name, repair_->offset, std::move(bytes)});
  ops.emplace_back(SyncFile{name});
  const WriteId last = std::exchange(repair_, std::nullopt)->last;
  submit_alone(std::move(ops), last);
}

void Wal::submit_cut() {
  std::vector<DiskOp> ops;
  // The zeros of one batch take at most 4 MiB, and less beside a small cache.
  for (std::uint64_t room = 4 * options_.read_bytes(); room > 0 && !doubt_.cut.empty();) {
    if (auto* const zeros = std::get_if<Zeros>(&doubt_.cut.front())) {
      const auto size = static_cast<std::size_t>(std::min(room, zeros->end - zeros->begin));
      ops.emplace_back(WriteFile{zeros->name, zeros->begin, std::vector<std::byte>(size)});
      room -= size;
      zeros->begin += size;
      if (zeros->begin < zeros->end) break;
    } else {
      ops.push_back(std::move(std::get<DiskOp>(doubt_.cut.front())));
    }
    doubt_.cut.pop_front();
  }
  doubt_.is_cutting = true;
  submit_alone(std::move(ops));
}

void Wal::flush() {
  promised_ = 0;
  if (!doubt_.cut.empty() && !doubt_.is_cutting) submit_cut();
  // The cut removes segments, so none may be created now.
  if (doubt_.is_cutting) return;
  if (!leftovers_.empty() && (is_full() || next_.is_there)) submit_beside(removal_of_leftovers());
  if (!flight_ && raise_.wanted > identity_.format && !raise_.waits) submit_raise();
  if (needs_next()) ask_for_next(options_.segment_bytes);
  if (flight_ || submit_refused()) return;
  if (repair_) return submit_repair();
  if (std::exchange(doubt_.ends, false)) submit_beside(remove_doubt());
  if (groups_.empty() || groups_.front().format > identity_.format) return;

  const std::uint64_t body_bytes = groups_.front().bytes.size() - format::kHeadBytes;
  const std::uint64_t framed_first =
      format::framed_bytes(body_bytes + 2 * kKindBytes + format::kHardStateBytes + kLogEndBytes);
  // If a crash tore a segment's first group, the next group becomes its first.
  const bool is_first = at_.offset == format::kGroupsBegin && at_.segment != format::kFirstSegment;
  DiskBatch batch;
  if (groups_.front().begins_segment ||
      !fits_here(is_first ? framed_first : format::framed_bytes(body_bytes))) {
    if (is_first) return submit_beginning();
    if (!next_.is_there) return;
    // Only for an entry larger than a whole segment: a larger segment replaces the prepared one.
    const std::uint64_t needed = format::kGroupsBegin + framed_first + format::kClosingBytes;
    if (needed > next_.bytes) return ask_for_next(std::max(options_.segment_bytes, needed));
    begin_segment_with(groups_.front());
    move_to_next(batch);
  } else if (is_first) {
    begin_segment_with(groups_.front());
  }
  submit_group(std::move(batch));
  if (needs_next()) ask_for_next(options_.segment_bytes);
}

// Submits the oldest group, after the operations that `batch` already contains.
void Wal::submit_group(DiskBatch batch) {
  batch.lane = DiskLane::kLog;
  batch.ticket = ++last_ticket_;
  VESPER_CHECK(groups_.front().format <= identity_.format);
  Group group = std::move(groups_.front());
  groups_.pop_front();
  seal({.place = {at_.segment, at_.sequence},
        .group_offset = at_.offset,
        .hard_state = group.state.hard_state},
       identity_.incarnation, group.bytes);
  submitted_ = group.state;
  spans_.back().last_entry = std::max(spans_.back().last_entry, group.last_entry);
  const std::uint64_t framed = group.bytes.size();
  VESPER_CHECK(fits_here(framed));
  submitted_extent_ = group.extent;
  submitted_extent_.segment = at_.segment;
  submitted_extent_.range = {at_.offset, group.bytes.size()};
  const std::string name = format::segment_name(at_.segment);
  batch.ops.push_back(WriteFile{name, at_.offset, std::move(group.bytes)});
  batch.ops.push_back(SyncFile{name});
  usual_group_bytes_ = (15 * usual_group_bytes_ + framed) / 16;
  at_.offset += framed;
  at_.sequence += 1;
  flight_ = Flight{batch.ticket, group.last};
  flight_bytes_ = framed;
  disk_->submit(std::move(batch));
}

Result<WriteId> Wal::on_disk_done(DiskDone done) {
  if (!done.status.ok()) {
    const auto is_write = [](const DiskOp& op) { return std::holds_alternative<WriteFile>(op); };
    const bool writes = std::any_of(done.batch.ops.begin(), done.batch.ops.end(), is_write);
    const bool may_wait = done.batch.lane == DiskLane::kBackground
                              ? done.batch.ticket != doubt_.ticket
                              : writes && !doubt_.is_cutting;
    // The node stops if there is no space for a doubt: it must not continue before that is durable.
    if (done.status.error().code != ErrorCode::kNoSpace || !may_wait) return done.status.error();
    on_refused(std::move(done));
    return WriteId();
  }
  if (done.batch.lane == DiskLane::kBackground) {
    if (done.batch.ticket == doubt_.ticket) doubt_.ticket = 0;
    if (done.batch.ticket == removal_ticket_) {
      removal_ticket_ = 0;
      compact(std::exchange(compact_to_, Index()));
    }
    if (done.batch.ticket == next_ticket_) {
      next_.is_there = true;
      next_.is_asked = false;
      on_given();
    }
    return WriteId();
  }
  VESPER_CHECK(flight_ && flight_->ticket == done.batch.ticket);
  doubt_.is_cutting = false;
  if (raise_.in_flight) {
    identity_.format = *std::exchange(raise_.in_flight, std::nullopt);
    raise_.is_refused = false;
  }
  for (DiskOp& op : done.batch.ops) {
    auto* write = std::get_if<WriteFile>(&op);
    if (write != nullptr && flight_bytes_ > 0 && spare_buffers_.size() < kSpareBuffers)
      spare_buffers_.push_back(std::move(write->bytes));
  }
  if (std::exchange(flight_bytes_, 0) > 0) {
    spans_.back().has_group = true;
    durable_commits_ = submitted_.commits;
    index_.add(submitted_extent_, options_.read_bytes());
    if (dropping_sequence_ != 0 && dropping_sequence_ < at_.sequence) {
      dropping_sequence_ = 0;
      compact(std::exchange(compact_to_, Index()));
    }
  }
  const WriteId last = std::exchange(flight_, std::nullopt)->last;
  on_given();
  return last;
}

std::size_t Wal::pending_bytes() const {
  std::size_t bytes = flight_bytes_ + (refused_ ? refused_->bytes : 0);
  for (const Group& group : groups_) bytes += group.bytes.size();
  return bytes;
}

}  // namespace vesper::storage
