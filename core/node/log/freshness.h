// Keeps a restarted node from answering with a state older than one that it has shown. After a
// restart, the store begins at the last snapshot. The WAL does not tell how far the node had
// applied, because a node may apply an entry before the entry is on its own disk. The node is
// current again when it has applied the log up to one of these indexes:
//
//   - A read index that the node has obtained since the restart, which needs a quorum.
//   - A fence in its log (storage::LogRecord::Commit). The node writes one when it is idle and when
//     it stops, and applies no later entry until a plain commit record is durable. That record goes
//     with the next entries, so it costs no sync of its own.
//
// Replication owns this class.
#pragma once

#include <optional>

#include "core/node/log/read_index.h"
#include "core/node/log/waiters.h"
#include "core/storage/wal.h"

namespace vesper::node {

class Freshness {
 public:
  struct Inputs {
    const raft::Raft& raft;
    storage::Wal& wal;
    const Index& applied;
    ReadIndex& read_index;
    Waiters& waiters;
  };
  // `found`: the last commit record in the log.
  Freshness(const Inputs& inputs, storage::LogRecord::Commit found);

  // Once true, it stays so.
  bool is_current() const { return shown_ && in_.applied >= *shown_; }
  bool may_apply(Index entry) const;

  // Call it before Raft's work is collected.
  void ask(Instant now);
  void on_granted(raft::GrantedRead read);
  void on_lost(RequestId read);

  // Appends the commit record that is due, and answers Pending::kStop. Call it once a turn, when
  // the log has all of Raft's entries. `has_entries`: it got some in this turn. Heartbeats and
  // election timeouts cause enough turns.
  void record(Instant now, bool has_entries);
  // Call it when the log has got a term or a vote. That may begin a new segment, and the one with
  // the fence is then removed if a snapshot covers its entries.
  void repeat_fence();
  void verify() const;

 private:
  bool may_fence() const;
  void append(bool is_fence);

  const Inputs in_;
  std::optional<Index> shown_;  // no earlier run has applied more; not set: unknown
  std::optional<RequestId> asked_;
  storage::LogRecord::Commit last_;  // the last commit record that was appended
  std::uint64_t last_number_ = 0;
  // The lowest fence that a crash may leave as the last commit record, until the record with the
  // number `lifted_by_` is durable.
  std::optional<Index> fence_;
  std::optional<std::uint64_t> lifted_by_;
  Instant idle_at_;
};

}  // namespace vesper::node
