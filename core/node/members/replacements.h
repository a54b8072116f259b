// The cluster's side of `vesperd --auto-replace`: replaces a member that has lost its data
// directory. The empty node's side is in core/start/process.h. Membership owns this class.
//
//   1. The empty node asks the leader to replace the lost member.
//   2. The leader adds a substitute: a learner with a new id, at the lost member's address.
//   3. The empty node joins as the substitute, and catches up.
//   4. One joint change promotes the substitute and removes the lost member.
//
// A replacement in progress is recorded only in the Raft configuration, where the lost member and
// its substitute share an address. So any later leader can complete the replacement.
// Members accept frames only from the process that answers at an address (roster.h). So a node at
// another address never passes step 3, and cannot displace a member that is merely down. If the
// lost member returns with its data before step 4, the leader removes the substitute instead.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/node/api/ports.h"
#include "core/node/api/replacement_report.h"
#include "core/raft/raft.h"

namespace vesper::node {

class Replacements {
 public:
  Replacements(const raft::Raft& raft, Reporter& reporter)
      : raft_(raft),
        reporter_(reporter),
        index_at_start_(raft.configurations().latest_index()),
        next_id_(raft.configuration().next_id()),
        running_(raft.configuration().replacement()) {}

  // Call this whenever the committed configuration may have changed.
  void follow(Instant now, const raft::Configuration& committed);

  // Checks the backoff at the address of `lost`. changes::add_substitute checks the other
  // conditions of step 2. Errors: kUnavailable.
  Status check_backoff(Instant now, const raft::Member& lost) const;
  // Remembers for report() why the empty node at the address of `lost` has to wait.
  void note_refusal(Instant now, NodeId lost, std::string why);
  void forget_old_refusals(Instant now);
  // Returns the change that completes or abandons the replacement, or nullopt if neither is due.
  // Raft may still refuse the change. Requires: this node leads.
  std::optional<raft::Configuration::Change> final_change(raft::Replacement replacement) const;

  bool is_running() const { return running_.has_value(); }
  ReplacementReport report() const;
  void verify() const;

 private:
  // The newest member at an address is not replaced before the time `since + length`. Every node
  // keeps the backoffs in memory. So a new leader knows them, but a node forgets them when it
  // restarts.
  struct Backoff {
    NodeId newest;  // the member that was added last at the address; it may since have been removed
    Instant since;
    Duration length;
  };
  struct Refused {
    Instant at;
    std::string why;
  };

  // Moves each backoff to the present address of its newest member, which an operator or a
  // substitute may have changed. Drops the backoffs of addresses that no member has any longer.
  void move_backoffs(const raft::Configuration& committed);
  void extend_backoff(Instant now, const raft::Member& added);

  const raft::Raft& raft_;
  Reporter& reporter_;
  const Index index_at_start_;  // the index of the latest configuration when this node started
  NodeId next_id_;              // members with lower ids have already extended their backoff
  std::optional<raft::Replacement> running_;
  std::uint64_t completed_ = 0;
  std::map<std::string, Backoff> backoffs_;  // by address
  std::map<NodeId, Refused> refusals_;       // by lost member
};

}  // namespace vesper::node
