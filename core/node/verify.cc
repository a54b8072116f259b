// The invariants of a node after a turn: each part verifies itself, and its owner checks that the
// parts agree. Only the simulator and tests check them, so a wrong assertion cannot crash a real
// node.
#include "core/node/forming.h"
#include "core/node/node.h"
#include "core/node/running.h"

namespace vesper::node {

// A stopped node is not checked, because it may have stopped in the middle of a change.
void Node::verify() const {
  if (stopped()) return;
  context_->outbox().verify();
  running_ ? running_->verify() : forming_->verify();
}

void Running::verify() const {
  if (replication_.has_forked()) return;
  replication_.verify();
  driver_.verify();
  // A store that was freed for a leader's snapshot has only its revision and its hash.
  if (!replication_.is_reloading()) state_.machine.verify(state_.applied);
}

void Replication::verify() const {
  raft_.verify();
  wal_.verify();
  reader_.verify();
  intake_.verify();
  snapshots_.verify(raft_, is_reloading() ? nullptr : &state_.machine, state_.applied);
  held_.verify();
  pacing_.verify();
  waiters_.verify();
  freshness_.verify();
  members_.verify();
  disk_budget_.verify();
  disk_limits_.verify();
  disk_health_.verify();
  health_.verify();
  roles_.verify();
  state_check_.verify();
  admission_.verify();
  upgrade_.verify();
  guard_.verify();
  cold_start_.verify();

  // The WAL can read back each durable entry, so its segments were not removed too early.
  const raft::Log& log = raft_.log();
  if (raft_.durable() >= log.first_index())
    wal_.index().find(log.first_index());  // asserts that the WAL has the entry
  // The doubt that is recorded for a restart matches Raft's doubt.
  VESPER_CHECK(raft_.doubt() == (doubt_ ? std::optional(doubt_->hard_state.term) : std::nullopt));
  // A node that has freed its store for a snapshot must not lead, because a leader would reject the
  // snapshot.
  VESPER_CHECK(!is_reloading() || !raft_.is_leader());
}

void StoreDriver::verify() const {
  backups_.verify();
  budget_.verify();
  writes_.verify();
  forwards_.verify();
  reads_.verify();
  compactor_.verify();
  keep_alives_.verify();
  lease_timers_.verify();
  watches_.verify();

  Index index = applied_;
  std::size_t memory = 0;
  for (const raft::Entry& entry : unapplied_) {
    index = index.next();
    VESPER_CHECK(entry.index() == index);
    memory += entry.memory();
  }
  VESPER_CHECK(memory == unapplied_memory_);
  VESPER_CHECK(index <= raft_.commit());
  VESPER_CHECK(unapplied_.empty() || raft_.log().contains(unapplied_.back().position()));
  VESPER_CHECK(!machine_.is_busy() || !unapplied_.empty());
}

}  // namespace vesper::node
