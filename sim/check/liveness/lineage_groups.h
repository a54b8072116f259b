// Divides the running nodes into the groups in which quorums are counted after a disaster, and
// checks the stops of these nodes. A group is either the nodes that have applied entries of one
// lineage (sim/check/safety/lineages.h), or the nodes of one restore. A restored node that has
// heard from another restore with the same cluster id may have joined that restore, so the node
// counts only in the group of its lineage.
//   quorum-stops    no member of a quorum stops itself; nor does a node that was restored with a
//                   new cluster id and has had no leader. A node is exempt if its disk had a
//                   fault, or if it was removed from its lineage
//   explained-stop  a node can start from its data directory, also after a forced new cluster.
//                   The exemptions of quorum-stops apply
#pragma once

#include <map>
#include <set>

#include "sim/check/liveness/ledger.h"
#include "sim/check/liveness/quorums.h"
#include "sim/check/safety/lineages.h"

namespace vesper::sim {

class LineageGroups final : public Checker {
 public:
  // `lineages` must outlive this checker, and must be told of each event first.
  explicit LineageGroups(const LineageChecker& lineages) : lineages_(lineages) {}

  std::vector<Group> groups() const;
  // Grows when a directory applies its first entry, or first hears from another restore. Both can
  // change groups().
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
  // Directories that count in no group. Each has been told of an outdated directory of a peer, by
  // an old frame or by a member that has met another restore with the same token. The node cannot
  // know that the information is outdated, so it may refuse the peer's present directory.
  std::set<const Directory*> with_outdated_peer_;
  Marks marks_;
};

}  // namespace vesper::sim
