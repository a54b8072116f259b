// Which running nodes belong together after a disaster: those that have applied entries of one
// lineage (lineages.h), or those of one restore. A restored directory that has heard of another
// restore with its cluster id may have joined that one, so it counts only by lineage.
//   quorum-stops    no member of a quorum stops itself; nor does one that was restored with a new
//                   cluster id and has had no leader. A fault of its disk excuses it, and so does
//                   its removal from its lineage
//   explained-stop  with the same excuses, a directory of a cluster starts, also a forced one
#pragma once

#include <map>
#include <set>

#include "sim/check/liveness/ledger.h"
#include "sim/check/liveness/quorums.h"
#include "sim/check/safety/lineages.h"

namespace vesper::sim {

class LineageGroups final : public Checker {
 public:
  // `lineages` must outlive this, and hear each call before it.
  explicit LineageGroups(const LineageChecker& lineages) : lineages_(lineages) {}

  std::vector<Group> groups() const;
  // Grows when a node that runs changes its group.
  std::uint64_t version() const { return exposed_.size() + have_applied_.size(); }
  // The node has stopped itself in the last event, and leaves its groups.
  void judge_stop(NodeId node, const FaultLedger::Stop& stop, bool is_explained,
                  const Works& works);
  const Marks& marks() const { return marks_; }

  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_crash(Instant /*at*/, NodeId node) override { configurations_.erase(node); }
  void on_configuration(Instant at, const node::NodeView& view, Index index,
                        const raft::Configuration& configuration) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_frame(Instant at, const FrameStep& step) override;

 private:
  using Directory = LineageChecker::Directory;

  bool was_removed(const Directory& directory) const;

  const LineageChecker& lineages_;
  std::map<NodeId, raft::Configuration> configurations_;  // of the nodes that run
  std::set<const Directory*> have_applied_;
  std::set<const Directory*> exposed_;  // to another restore
  // Each node that a directory has seen removed.
  std::multimap<NodeId, const Directory*> removals_;
  // They have heard of a stale directory and cannot know it, so they may take its successor for a
  // stranger: by an old frame, or from a member that has met another restore with this token.
  std::set<const Directory*> misled_;
  Marks marks_;
};

}  // namespace vesper::sim
