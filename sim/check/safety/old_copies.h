// Checks a run in which volumes are rolled back. Raft's own invariants do not survive that, so from
// the first rollback on, this is the only checker. It follows each log as a chain of hashes, each
// of which covers an entry and all entries before it.
//   history-kept        a member's log is a prefix of some leader's log; the member commits only
//                       what a leader has committed; and it neither drops an entry that it knows
//                       to be committed, nor gets a read index from a leader that lacks that entry;
//                       it compares its store with no member of another history; and no two terms
//                       have the same id
//   newest-log-elected  a member that has just started does not vote for a log that is older than
//                       that of a running voter which it knows, or which has called it
// Both are promises of cluster version 6.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "sim/check/violation.h"
#include "sim/world/marks.h"

namespace vesper::sim {

class OldCopiesChecker final : public Checker {
 public:
  explicit OldCopiesChecker(std::size_t nodes) : members_(nodes) {}

  bool has_rolled_back() const { return has_rolled_back_; }
  // False once the run has left what this checker can follow: entries below version 6, and machines
  // that change their volumes or ids.
  bool is_checking() const { return is_checking_; }
  // Whether a member has found that its leader has another history.
  bool has_forked() const { return has_forked_; }
  // Whether the running members have different histories, and no history has a quorum that could
  // elect a leader. `cooperate` says whether two members work and reach each other.
  bool is_split(const std::function<bool(NodeId, NodeId)>& cooperate) const;
  const Marks& marks() const { return marks_; }

  void on_opened(Instant at, const node::Node& node) override;
  void on_crash(Instant /*at*/, NodeId node) override { members_[node.value()] = {}; }
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_renamed(Instant /*at*/, NodeId /*former*/, NodeId /*node*/) override {
    is_checking_ = false;
  }
  void on_volume(Instant /*at*/, NodeId /*node*/, VolumeId /*volume*/) override {
    is_checking_ = false;
  }
  void on_fault(Instant at, const Fault& fault) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_frame(Instant at, const FrameStep& step) override;
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_send(Instant at, const node::NodeView& view, const raft::Message& message) override;
  void on_restored(Instant at, const node::NodeView& view, LogPosition last,
                   std::uint64_t state_hash) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;

 private:
  using Chain = std::vector<std::uint64_t>;  // by index; the first element is for the empty log
  // One process.
  struct Member {
    const node::Node* process = nullptr;
    Chain chain{0};
    Index committed;
    std::optional<std::uint64_t> leads_as;  // the id in its no-op, until it is seen not to lead
    // When the member started, by its clock. Not set once the member has had a leader.
    std::optional<Instant> cold_since;
    bool has_heard_of_leader = false;
    std::set<NodeId> heard;  // these nodes have told the member where their logs end
    // A frame binds only the votes that the member casts after it: those from the Term on.
    std::map<NodeId, Term> callers;
    std::map<std::pair<NodeId, LogPosition>, Term> reported_logs;
    // The log for which the member has last asked for votes; none: a leader had asked it to.
    std::optional<LogPosition> candidacy;

    const raft::Raft* raft() const;  // null: the member does not run
    // Whether this member's log has every entry that `other` knows to be committed.
    bool contains_commit_of(const Member& other) const;
  };

  // The chain of the node's state machine, which has applied the entries up to `last`.
  std::optional<Chain> chain_of_state(const node::Node& node, Index last);
  void append(Member& member, const node::NodeView& view, const raft::Entry& entry);
  void follow_commit(Member& member, const node::NodeView& view);
  void check_read(const Member& member, const node::NodeView& view, Index index);
  void check_vote(const Member& voter, NodeId id, NodeId candidate, Term term);
  void begin_cold_start(Member& member) const;

  std::vector<Member> members_;
  std::map<std::uint64_t, Chain> leaders_;  // each leader's log, by the id in its no-op
  std::map<std::pair<NodeId, Term>, std::uint64_t> last_ids_;
  std::set<std::uint32_t> checksums_;  // of all entries so far
  std::set<std::uint64_t> written_;    // the hashes in the leaders' chains
  std::set<std::uint64_t> committed_;  // the hashes of those that a leader has committed
  bool has_rolled_back_ = false;
  bool has_forked_ = false;
  bool is_checking_ = true;
  Marks marks_;
};

}  // namespace vesper::sim
