// Keeps Raft from mixing two histories (core/store/term_history.h). Raft compares logs by terms and
// indexes, and trusts that its leader has every committed entry. Both fail if the leader's voters
// run on old copies of their directories.
//
// So the frame of each message that refers to an entry also names the leader that wrote the entry,
// by its TermStart. The receiver compares that with its own log before Raft sees the message:
//   - If the logs differ at an index that is committed here, the sender lacks committed entries.
//   - If the logs differ where Raft would find the same term, two leaders have used that term.
// A follower appends, commits, installs a snapshot and gets a read index only through such
// messages. The first piece of a snapshot names all TermStarts, because no entries follow that
// would lead back to the follower's log.
//
// Replication owns this class.
#pragma once

#include <optional>
#include <vector>

#include "core/node/api/wire.h"
#include "core/raft/raft.h"
#include "core/store/state_machine.h"

namespace vesper::node {

class HistoryGuard {
 public:
  struct Inputs {
    const raft::Raft& raft;
    const kv::StateMachine& machine;
  };
  // `stored`: StoredState::term_starts.
  HistoryGuard(const Inputs& inputs, const std::vector<kv::TermStart>& stored);

  // Of the whole log, including the entries that are not applied yet.
  kv::TermStarts starts() const { return starts_; }
  // For the frame of a message that this node sends. `is_failover`: this node has had a leader
  // since its start.
  kv::TermStarts starts_for(const raft::Message& message, bool is_failover) const;

  enum class Finding : std::uint8_t {
    kFits,
    // The leader has another history. This node must stop.
    kFork,
    // The candidate has another history, and must get no vote.
    kForeignCandidate,
    // The candidate has another history, in which it may have joined, and this leader does not know
    // the candidate. Raft would never send the candidate anything, so it needs a LeaderHistory.
    kForeignStranger,
    // The heartbeat commits an entry that this node has acknowledged, but the log has an older,
    // uncommitted entry there. So this node's own directory is an old copy.
    kLostEntries,
  };
  // Requires: the frame has a Raft message.
  Finding check(const Frame& frame);
  // Whether the sender's log differs from an entry that is committed here. `theirs` describes that
  // log up to the entry `reached`.
  bool contradicts_commit(kv::TermStarts theirs, Index reached) const;

  // Call this function whenever Raft may have appended some of these entries, or has truncated.
  void on_appended(const std::vector<raft::Entry>& entries);
  // The state machine and the log continue from a leader's snapshot.
  void on_restored();
  void verify() const;

 private:
  bool has_twin(kv::TermStarts theirs, LogPosition position) const;
  Finding check_append(kv::TermStarts theirs, const raft::AppendRequest& request);
  Finding check_candidate(NodeId candidate, kv::TermStarts theirs, LogPosition last) const;
  void take(const kv::TermStart& start);

  const Inputs in_;
  std::vector<kv::TermStart> starts_;
  std::vector<kv::TermStart> scratch_;
};

}  // namespace vesper::node
