// Checks the logs of all nodes, in memory and on disk. An entry is stored as its term and a rolling
// hash of the log up to it, so comparing two logs at an index takes constant time.
//   log-matching            two logs with an entry of the same index and term are identical up to
//                           it
//   leader-append-only      a leader never overwrites or removes entries of its own log in its term
//   leader-completeness     a new leader's log contains every entry committed in an earlier term
//   commit-monotonic        within one life, the commit index never decreases, and never exceeds
//                           the log
//   commit-durable          an entry that a node considers committed is on the disks of a quorum
//   durable-acknowledgement entries are on disk before an AppendReply acknowledges them
//   durable-log             a restart finds on disk everything that was durable, and nothing that
//                           was never written
//   snapshot-committed      a snapshot contains only committed entries
//   membership              a leader appends a configuration only one step from the previous one,
//                           and only when the previous one and an entry of the leader's term are
//                           committed; a new leader is a voter in the latest configuration of its
//                           log (or in the previous one, while the latest may be uncommitted), or a
//                           learner that has just refused a pre-vote
// Entries that damage removed from a disk still count as copies while the node is in doubt. They
// may have been acknowledged, and no election can ignore them, because a node in doubt does not
// vote.
// When a node replaces entries with a snapshot, the checker keeps them until every node has a
// snapshot. No node can go back before the oldest of these snapshots, so the entries up to its end
// are settled: they are discarded, and memory does not grow with the run. A log that contains a
// settled index is assumed to contain the entry that was committed there.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/node/api/environment.h"
#include "core/raft/log.h"
#include "core/raft/ready.h"
#include "sim/check/safety/memberships.h"
#include "sim/check/safety/shadow_log.h"
#include "sim/check/violation.h"
#include "sim/world/marks.h"

namespace vesper::sim {

class LogChecker {
 public:
  // `spares` machines may join the `founders` later. Their ids follow those of the founders.
  LogChecker(std::size_t founders, std::size_t spares, Violations& violations)
      : founders_(founders),
        nodes_(founders + spares),
        memberships_(founders),
        violations_(violations) {}

  // The history begins with a restored or forced snapshot, which ends at `last` and has these
  // members. Requires: no node has recovered a log yet.
  void begin_with(LogPosition last, const raft::Configuration& members);
  // A node has started. `log` is what it read from its disk; nullptr if it has no log yet.
  void on_recovered(const node::NodeView& view, const raft::Log* log);
  // Called after on_recovered. `found`: the configurations that the node read from its disk.
  void on_members_recovered(const node::NodeView& view, const raft::Configurations& found);
  void on_ready(const node::NodeView& view, const raft::Ready& ready);
  void on_restored(const node::NodeView& view, LogPosition last);
  // The node has a new durable snapshot.
  void on_snapshot(const node::NodeView& view);
  void on_wipe(NodeId node);
  // After damage, the node may lack a snapshot although its log still has all the entries.
  void on_damage(NodeId node) {
    nodes_[node.value()].disk.is_damaged = true;
    if (nodes_[node.value()].untouched) nodes_[node.value()].untouched->is_damaged = true;
  }
  void on_new_leader(const node::NodeView& view);
  void on_send(const node::NodeView& view, const raft::Message& message);
  void on_start(NodeId node);
  void on_log_submitted(NodeId node, std::uint64_t ticket, WriteId last);
  void on_log_durable(NodeId node, std::uint64_t ticket);
  // Discards newly settled entries. Returns whether there were any.
  bool settle();
  Index settled() const { return committed_.base(); }
  // The last index of the longest log that any node has had.
  Index newest() const { return cells_.last(); }
  // The number of entries in memory.
  std::uint64_t kept() const { return newest().value() - settled().value(); }
  const Marks& marks() const { return marks_; }

  // What is known to be on the node's disk.
  const raft::HardState& durable_hard_state(NodeId node) const {
    return nodes_[node.value()].disk.hard_state;
  }

 private:
  // A write that a node requested and that is not known to be durable.
  struct PendingWrite {
    WriteId id;
    std::optional<raft::HardState> hard_state;
    std::optional<Index> restart_after;
    std::optional<Index> truncate_from;
    std::uint64_t cells = 0;  // how many of pending_cells belong to it
  };
  struct Copy {
    ShadowLog log;
    Index snapshot;
  };
  // What a node's disk certainly contains, and the writes that it may contain.
  struct Disk : Copy {
    raft::HardState hard_state;
    std::deque<PendingWrite> pending;
    std::deque<ShadowLog::Cell> pending_cells;
    // Hard states of writes that an earlier life did not complete. Until this life has cut the torn
    // tail, recovery after damage may find one of them in a mark.
    std::vector<raft::HardState> torn;
    bool is_damaged = false;  // since the last recovery
  };
  struct Node {
    ShadowLog memory;
    Disk disk;
    // The disk before this life, while the node is in doubt. Its first write may cut the log; until
    // that write is durable, the disk may still have its old contents.
    std::optional<Disk> untouched;
    std::uint64_t flight_ticket = 0;  // 0: none
    WriteId flight_last;
    Index commit;
    std::optional<Term> refused_in;  // the last term in which it refused a pre-vote
    bool has_lived = false;
    // What was durable when damage was found. Kept while the node is in doubt.
    std::vector<Copy> lost;
    // What was durable when the disk was wiped. Entries committed with these copies stay committed.
    std::vector<Copy> wiped;
  };
  // The highest commit index of a term, and its entry.
  struct CommitMark {
    Term term;
    Index index;
    ShadowLog::Cell cell;
  };

  bool holds_committed(const ShadowLog& log, Index index) const {
    return log.agrees_with(committed_, index);
  }
  bool is_known_committed(const ShadowLog& log, Index index) const;
  bool is_in(const Copy& copy, const ShadowLog& log, Index index) const;
  bool was_on_disk(const Node& node, const ShadowLog& log, Index index) const;
  bool is_committed(const node::NodeView& view, LogPosition last);
  ShadowLog found_log(const node::NodeView& view, const raft::Log* log);
  ShadowLog::Cell cell_of(const ShadowLog& log, const raft::Entry& entry) const;
  void extend(ShadowLog& log, ShadowLog::Cell cell) const;
  Index all_have_snapshots_to() const;
  void append(Node& node, const node::NodeView& view, const raft::Entry& entry);
  void on_configuration(const Node& node, const node::NodeView& view, const raft::Entry& entry);
  void match(const node::NodeView& view, Index index, ShadowLog::Cell cell);
  void on_commit(Node& node, const node::NodeView& view);
  void on_commit_moved(const Node& node, const node::NodeView& view);
  struct Recovered {
    const ShadowLog& log;
    raft::HardState hard_state;
    Index snapshot;
    bool is_in_doubt = false;
  };
  // The pending writes that turn the last known disk into the one that a restart found. The last of
  // them may be there only in part.
  struct Path {
    std::size_t writes = 0;
    std::uint64_t cells = 0;
    bool has_truncated = true;
    bool has_restarted = true;
    bool gives_way = false;  // the snapshot that was found replaces the log
  };
  std::optional<Path> path_to(const Disk& disk, const Recovered& found) const;
  static void keep_unsafe(Disk& disk, const Path& path, const Recovered& found);
  static bool is_same(const raft::Configuration& a, const raft::Configuration& b);

  std::size_t founders_;
  std::vector<Node> nodes_;
  Memberships memberships_;
  // For log matching: the first cell seen at each index, and those of other terms.
  ShadowLog cells_;
  std::map<std::pair<Index, Term>, std::uint64_t> other_cells_;
  ShadowLog committed_;              // entries that some node considered committed
  std::vector<CommitMark> commits_;  // one for each term, in ascending order
  // The terms of the entries before settled(), by the first index of each term.
  std::map<Index, Term> settled_terms_;
  Index sought_in_leader_;  // the last committed entry that was sought in a new leader's log
  Marks marks_;
  Violations& violations_;
};

}  // namespace vesper::sim
