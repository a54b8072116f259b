#include "core/node/flow/disk_health.h"

#include "core/node/api/policy.h"
#include "core/raft/raft.h"

namespace vesper::node {

namespace {

using Use = storage::Wal::Use;

// A raise of the cluster version does not wait for the budget: the snapshot that would make room
// may itself need the new version.
Use use_of(const raft::Entry& entry) {
  const bool is_for_store =
      entry.kind() == raft::EntryKind::kCommand && !kv::raises_to(entry.payload());
  return is_for_store ? Use::kEntry : Use::kProtocolEntry;
}

bool cannot_free_room(const DiskHealth::Inputs& in) {
  return in.budget.is_full() || (in.budget.is_limited() && in.snapshots.was_refused());
}

// No snapshot can use the rest of that segment, so entries may. An eighth of it stays for votes.
bool fits_last_segment(const storage::Wal& wal, std::size_t bytes) {
  return wal.is_full() && wal.room() >= bytes + wal.footprint().current / 8;
}

}  // namespace

// A node may start with records to write, so the wait for them begins with the node.
DiskHealth::DiskHealth(const Inputs& inputs) : in_(inputs), log_moved_at_(in_.raft.now()) {}

void DiskHealth::run_turn(Instant now) {
  if (is_disk_full() || try_at_ || has_refused_) keep_room(now);
  // A backlog of several segments takes several batches, each of which may be quick.
  const Index last = in_.raft.log().last_index();
  if (!unwritten_.empty() && in_.wal.pending_bytes() > in_.wal.options().segment_bytes)
    note_write(unwritten_.age(now), now);
  if (in_.raft.durable() >= last) return unwritten_.clear();
  unwritten_.reach(in_.raft.durable());
  unwritten_.note(last, now);
}

std::optional<Ailment> DiskHealth::ailment(Instant now) const {
  if (is_short_of_room()) return Ailment::kDiskFull;
  if (log_wait(now) >= policy::kHungDisk.in(in_.raft.config()) || background_hangs(now))
    return Ailment::kDiskHangs;
  return std::nullopt;
}

bool DiskHealth::writes_within(Duration time, Instant now) const {
  if (is_disk_full() || now < refuses_until_ || in_.intake.is_reloading() || ailment(now))
    return false;
  return log_wait(now) <= time && (now >= typical_until_ || typical_write_ <= time);
}

// --- Full ---

bool DiskHealth::is_short_of_room() const {
  const storage::Wal& wal = in_.wal;
  if (has_refused_ && cannot_free_room(in_)) return true;
  return wal.is_full() && (has_refused_ || !wal.has_room(Use::kClientWrite, 0));
}

void DiskHealth::on_refused_by_budget(DiskBudget::Room room) {
  const bool is_soon = room == DiskBudget::Room::kSoon;
  lacks_room_ |= is_soon;
  // The budget waits for a snapshot. That takes for ever if the disk has less room than it reports.
  has_refused_ |= in_.snapshots.was_refused() || (!is_soon && in_.budget.is_full());
}

bool DiskHealth::takes(raft::Message& message, Instant now) {
  if (std::holds_alternative<raft::TimeoutNow>(message.body)) {
    return !has_refused_ && !is_short_of_room() && !in_.budget.is_full();
  }
  auto* request = std::get_if<raft::AppendRequest>(&message.body);
  if (request == nullptr || request->entries.empty()) return true;
  const raft::Log& log = in_.raft.log();
  // Raft rejects this request, so it needs no room.
  if (message.term < in_.raft.term() || !log.contains(request->previous)) return true;
  std::size_t taken = 0;
  for (const raft::Entry& entry : request->entries) {
    const bool is_here = entry.index() <= log.base().index || log.contains(entry.position());
    if (!is_here && !takes(entry)) break;
    ++taken;
  }
  if (taken < request->entries.size())
    refuses_until_ = now + policy::kDiskRetry.in(in_.raft.config());
  request->entries.resize(taken);
  return taken > 0;
}

bool DiskHealth::takes(const raft::Entry& entry) {
  const std::size_t bytes = entry.record().size();
  if (!in_.wal.has_room(use_of(entry), bytes)) return false;
  if (use_of(entry) == Use::kEntry &&
      in_.budget.claim(DiskBudget::Need::kOther, bytes) != DiskBudget::Room::kNow) {
    // The leader sends entries, so a part of an earlier leader's snapshot only takes room.
    if (in_.snapshots.was_refused()) in_.intake.abandon(in_.raft);
    if (!fits_last_segment(in_.wal, bytes)) return false;
  }
  if (in_.wal.is_limited()) in_.wal.promise(bytes);
  return true;
}

void DiskHealth::keep_room(Instant now) {
  const Duration pause = policy::kDiskRetry.in(in_.raft.config());
  const bool is_full = is_disk_full();
  if (is_full != try_at_.has_value()) {
    if (is_full) {
      in_.reporter.emit(DiskIsFull{in_.wal.room()});
    } else {
      in_.reporter.emit(DiskHasRoom());
    }
    try_at_.reset();
    if (is_full) try_at_ = now + pause;
  }
  has_refused_ = has_refused_ && (in_.wal.is_limited() || cannot_free_room(in_));
  if (!is_full) return;
  if (now >= *try_at_) {
    // A partly received snapshot waits for a new term to be durable, so the WAL gets its room.
    if (in_.wal.is_full() && !in_.raft.is_hard_state_durable()) in_.intake.abandon(in_.raft);
    if (!in_.wal.is_full() || !in_.snapshots.yield_to_log(in_.raft.durable()))
      in_.snapshots.try_again();
    in_.wal.try_again();
    in_.budget.measure_soon();
    try_at_ = now + pause;
  }
}

// --- Hanging ---

// Whether the log has something to write, or would have if its next segment existed.
bool DiskHealth::has_log_work() const {
  return in_.wal.pending_bytes() > 0 || (has_refused_ && in_.wal.is_limited());
}

void DiskHealth::on_log_at_rest(Instant now) {
  if (!has_log_work()) log_moved_at_ = now;
}

void DiskHealth::on_log_written(Instant now) {
  note_write(now - log_moved_at_, now);
}

// A moving average, so that one latency spike does not make a healthy disk look slow. The earlier
// writes weigh seven eighths, and less the longer ago the last of them was.
void DiskHealth::note_write(Duration took, Instant now) {
  constexpr std::int64_t kWhole = 64;
  const Duration memory = policy::kSlowWriteMemory.in(in_.raft.config());
  const Duration left = std::clamp(typical_until_ - now, Duration(), memory);
  const std::int64_t weight =
      kWhole * 7 / 8 * left.nanoseconds() / std::max<std::int64_t>(memory.nanoseconds(), 1);
  typical_write_ = typical_write_ / kWhole * weight + took - took / kWhole * weight;
  typical_until_ = now + memory;
}

// Without a batch in flight, the log may still wait for its next segment. On a full disk, waiting
// does not help.
Duration DiskHealth::log_wait(Instant now) const {
  const storage::Wal& wal = in_.wal;
  if (!wal.in_flight() && (wal.is_full() || !has_log_work())) return {};
  return now - log_moved_at_;
}

bool DiskHealth::background_hangs(Instant now) const {
  return waits_since_ && now - *waits_since_ >= policy::kHungDisk.in(in_.raft.config());
}

void DiskHealth::verify() const {
  VESPER_CHECK(typical_write_ >= Duration());
}

}  // namespace vesper::node
