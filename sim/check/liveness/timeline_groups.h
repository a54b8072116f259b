// Divides the running nodes into groups after a disaster (a restore or a forced new cluster), so
// that quorums can be counted within each group. There are two kinds of group:
// - the nodes that have applied entries of one timeline, which is one history of the Raft log
//   (sim/check/safety/timelines.h);
// - the nodes that were restored together, which this file calls one restore. A node leaves this
//   group when it gets a frame from a node of another restore with the same cluster id, because the
//   receiver may then have joined the other restore.
//
// This class also checks the nodes that stop themselves:
//   quorum-stops    no member of a quorum stops itself; nor does a node that was restored with a
//                   new cluster id and has had no leader. A node is exempt if its disk had a
//                   fault, or if it was removed from its timeline
//   explained-stop  a node can start from its data directory, also after a forced new cluster.
//                   The exemptions of quorum-stops apply
#pragma once

#include <map>
#include <set>

#include "sim/check/liveness/ledger.h"
#include "sim/check/liveness/quorums.h"
#include "sim/check/safety/timelines.h"

namespace vesper::sim {

class TimelineGroups final : public Checker {
 public:
  // `timelines` must outlive this checker, and must get each event before this checker does.
  explicit TimelineGroups(const TimelineChecker& timelines) : timelines_(timelines) {}

  std::vector<Group> groups() const;
  // A counter that grows when a node applies the first entry in its data directory, or first hears
  // from another restore. Both events can change groups().
  std::uint64_t version() const { return exposed_.size() + have_applied_.size(); }
  // Checks that `node`, which has stopped itself during the last event, was allowed to stop. Also
  // removes the node from its groups.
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
  using Directory = TimelineChecker::Directory;

  bool was_removed(const Directory& directory) const;

  const TimelineChecker& timelines_;
  std::map<NodeId, raft::Configuration> configurations_;  // for each running node
  std::set<const Directory*> have_applied_;
  std::set<const Directory*> exposed_;  // directories that have heard from another restore
  // For each removed node, the directories that have seen its removal.
  std::multimap<NodeId, const Directory*> removals_;
  // The data directories of nodes that may rightly refuse a peer, and so count in no group. Such a
  // node was told the id of a data directory that the peer has since replaced, and cannot know that
  // the id is outdated. The id came from an old frame, or from a member that has met another
  // restore with the same cluster id.
  std::set<const Directory*> with_outdated_peer_;
  Marks marks_;
};

}  // namespace vesper::sim
