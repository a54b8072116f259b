// Keeps a restarted node from serving an older state than it served before the restart. After a
// restart, the store begins at the last snapshot. The WAL does not tell how far the node had
// applied, because a node may apply an entry before the entry is on its own disk. The node is
// current again when it has applied the log up to one of these indexes:
//
//   - A read index that the node has obtained since the restart, which needs a quorum.
//   - A fence: a commit record in the WAL (storage::LogRecord::Commit) with `is_fence` set, by
//     which the node promises to apply no later entry. The node writes a fence when it is idle and
//     when it stops. The fence is lifted once a later commit record without `is_fence` is durable.
//     That later record usually shares its fsync with the next entries.
//
// A node with data of an earlier format must also have applied the entry that ends the migration.
//
// Replication owns this class.
#pragma once

#include <optional>

#include "core/node/log/read_index.h"
#include "core/node/log/waiters.h"
#include "core/storage/wal.h"
#include "core/store/state_machine.h"

namespace vesper::node {

class Freshness {
 public:
  struct Inputs {
    const raft::Raft& raft;
    storage::Wal& wal;
    const Index& applied;
    const kv::StateMachine& machine;
    ReadIndex& read_index;
    Waiters& waiters;
  };
  // `found`: the last commit record in the log.
  Freshness(const Inputs& inputs, storage::LogRecord::Commit found);

  // Whether the node has caught up with its state before the restart. Never becomes false again.
  bool is_current() const { return shown_ && in_.applied >= *shown_ && in_.machine.is_migrated(); }
  bool may_apply(Index entry) const;

  // Asks for a read index if the node still needs one. Call it before Raft::collect.
  void ask(Instant now);
  void on_granted(raft::GrantedRead read);
  void on_lost(RequestId read);

  // Appends a commit record if one is due, and answers Pending::kStop. Call it once a turn, after
  // Raft's entries were appended to the WAL. `has_entries`: this turn has appended entries. Needs
  // no timer, because heartbeats and election timeouts cause enough turns.
  void record(Instant now, bool has_entries);
  // Writes the current fence again. Call it whenever the WAL may begin a segment without new
  // entries, for a vote or to free space, because the old segment with the fence may be removed.
  void repeat_fence();
  void verify() const;

 private:
  bool may_fence() const;
  void append(bool is_fence);

  const Inputs in_;
  // An upper bound on the index that this node had applied before the restart. Not set: still
  // unknown.
  std::optional<Index> shown_;
  std::optional<RequestId> asked_;
  storage::LogRecord::Commit last_;  // the last commit record that was appended
  std::uint64_t last_number_ = 0;
  // The index of a fence that a crash could still leave as the WAL's last commit record. The node
  // applies no later entry until the commit record with the number `lifted_by_` is durable.
  std::optional<Index> fence_;
  std::optional<std::uint64_t> lifted_by_;
  Instant idle_at_;
};

}  // namespace vesper::node
