#include "core/node/upkeep.h"

#include "core/node/node.h"

namespace vesper::node {

void Upkeep::run_turn(Instant now) {
  note_revision(now);
  const raft::Raft& raft = running_.raft();
  if (!raft.is_leader()) return leading_.reset();
  if (!leading_ || leading_->term != raft.term()) leading_ = Leading{.term = raft.term()};
  compact(now);
  expire_leases(now);
}

// A proposal is committed, or this node's term as the leader ends.
bool Upkeep::propose(const kv::Operation& operation, Instant now) {
  std::vector<std::byte> bytes;
  kv::encode_operation(operation, bytes);
  std::vector<std::byte> command;
  kv::encode_call({.operation = bytes}, command);
  return !running_.propose(command, now);
}

// --- History ---

// On every node, so that a new leader knows the age of the history too.
void Upkeep::note_revision(Instant now) {
  const Duration kept = running_.node().config().store.history_time;
  if (!revisions_.empty() && now - revisions_.back().first < kept / 10) return;
  for (; !revisions_.empty() && now - revisions_.front().first >= kept; revisions_.pop_front()) {
    old_revision_ = revisions_.front().second;
  }
  revisions_.emplace_back(now, running_.machine().store().keys().revision());
}

void Upkeep::compact(Instant now) {
  const kv::Table& keys = running_.machine().store().keys();
  if (running_.applied() < leading_->compaction) return;
  const std::uint64_t most = running_.node().config().store.history_memory_max;
  kv::Revision to = old_revision_;
  // More than necessary, so that the next write does not need another compaction.
  if (keys.history_memory() > most) to = std::max(to, keys.compaction_for(most / 4 * 3));
  if (to <= std::max<kv::Revision>(keys.compacted(), 1) || !propose({kv::Compact{to}}, now)) return;
  leading_->compaction = running_.raft().log().last_index();
}

// --- Leases ---

void Upkeep::on_lease(kv::LeaseId id) {
  if (!leading_) return;
  if (const auto lease = running_.machine().store().lease(id)) {
    start_timer(*lease, running_.node().now());
  } else if (const auto gone = leading_->leases.extract(id)) {
    leading_->ends.erase({gone.mapped().ends, id});
  }
}

void Upkeep::start_timer(const kv::Lease& lease, Instant now) {
  const Duration longest = Instant::never() - std::max(now, Instant());
  const Timed timed{lease.serial, now + std::min(Duration::seconds(lease.seconds), longest)};
  if (leading_->leases.emplace(lease.id, timed).second)
    leading_->ends.emplace(timed.ends, lease.id);
}

void Upkeep::expire_leases(Instant now) {
  Leading& own = *leading_;
  kv::Work work(running_.node().config().store.slice_keys);
  if (!own.has_all_leases) {
    std::vector<kv::Lease> found;
    own.has_all_leases = !running_.machine().store().list_leases(own.listed, work, found);
    for (const kv::Lease& lease : found) start_timer(lease, now);
  }
  for (; work.is_left() && !own.ends.empty() && own.ends.begin()->first <= now; work.spend()) {
    const kv::LeaseId id = own.ends.begin()->second;
    // With the serial: the log may already have another lease with this id.
    if (!propose({kv::Revoke{id, own.leases.at(id).serial}}, now)) return;
    own.ends.erase(own.ends.begin());
  }
}

}  // namespace vesper::node
