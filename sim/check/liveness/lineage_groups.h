// Divides the running nodes into groups after a disaster (a restore or a forced new cluster), so
// that quorums can be counted within each group. There are two kinds of group:
// - the nodes that have applied entries of one lineage, which is one history of the Raft log
//   (sim/check/safety/lineages.h);
// - the nodes that were restored together. A node leaves this group when it hears from another
//   restore with the same cluster id, because it may have joined that restore.
//
// This class also checks the nodes that stop themselves:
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
  // Checks the stop of a node in the last event, and removes the node from its groups.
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
  std::map<NodeId, raft::Configuration> configurations_;  // for each running node
  std::set<const Directory*> have_applied_;
  std::set<const Directory*> exposed_;  // directories that have heard from another restore
  // For each removed node, the directories that have seen its removal.
  std::multimap<NodeId, const Directory*> removals_;
  // Directories that count in no group, because their node may rightly refuse a peer. Such a node
  // was told of a directory that the peer no longer has, and cannot know that. The outdated news
  // came from an old frame, or from a member that has met another restore with the same cluster id.
  std::set<const Directory*> with_outdated_peer_;
  Marks marks_;
};

}  // namespace vesper::sim
