// Finds the quorums of a world with several clusters, and checks that no other node ends one:
//   quorum-stops  after the first disaster, no member of a quorum stops itself; nor does one that
//                 was restored with a new cluster id and has had no leader. A fault of its disk
//                 excuses it, and so does its removal from its lineage
//   explained-stop  with the same excuses, a directory of a cluster starts, also a forced one
// A quorum is a connected majority of running nodes that belong together: those that have applied
// entries of one lineage (lineages.h), or those of one restore. A restored directory that has heard
// of another restore with its cluster id may have joined that one, so it counts only by lineage.
// The runner demands progress of each quorum.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "sim/check/lineages.h"

namespace vesper::sim {

class QuorumChecker final : public Checker {
 public:
  // Sorted.
  using Quorum = std::vector<NodeId>;
  using AreConnected = std::function<bool(NodeId, NodeId)>;

  // `lineages` must outlive this, and hear each call before it.
  QuorumChecker(std::size_t nodes, const LineageChecker& lineages)
      : lineages_(lineages), machines_(nodes) {}

  // Judges the stops since the last call, and finds the quorums. Call it after each event, from
  // the first disaster on.
  void observe(Instant at, const AreConnected& are_connected);
  // As of the last observe.
  const std::vector<Quorum>& quorums() const { return quorums_; }
  // Of the quorum's cluster id. It may be outside of the quorum.
  std::optional<NodeId> leader_of(const Quorum& quorum) const;
  const Marks& marks() const { return marks_; }

  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_crash(Instant at, NodeId node) override;
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_damage(Instant /*at*/, NodeId node) override { machine(node).had_disk_fault = true; }
  void on_disk_error(Instant at, NodeId node, DiskOperation /*operation*/) override {
    on_damage(at, node);
  }
  void on_fault(Instant at, const Fault& fault) override;
  void on_configuration(Instant at, const node::NodeView& view, Index index,
                        const raft::Configuration& configuration) override;
  void on_ready(Instant /*at*/, const node::NodeView& view, const raft::Ready& /*ready*/) override {
    see(view);
  }
  void on_node_event(Instant /*at*/, const node::NodeEvent& event) override { see(event.view); }
  void on_frame(Instant at, const FrameStep& step) override;

 private:
  using Directory = LineageChecker::Directory;
  struct Machine {
    bool is_paused = false;
    bool is_in_doubt = false;
    bool has_applied = false;
    bool had_disk_fault = false;
    std::optional<Term> leads;
    std::optional<raft::Configuration> configuration;  // none: it is down, or has stopped
    std::optional<Error> stop;                         // that is not judged yet
  };

  Machine& machine(NodeId node) { return machines_[node.value()]; }
  void see(const node::NodeView& view);
  bool is_majority(const Quorum& nodes) const;
  void add_quorum(const std::vector<NodeId>& group, const AreConnected& are_connected);
  void find_quorums(const AreConnected& are_connected);
  bool is_explained(const Directory& directory, const Error& reason) const;
  void judge_stop(NodeId node, const Error& reason);

  const LineageChecker& lineages_;
  std::vector<Machine> machines_;
  std::set<const Directory*> exposed_;  // to another restore
  // Each node that a directory has seen removed.
  std::multimap<NodeId, const Directory*> removals_;
  std::vector<Quorum> quorums_;
  bool has_begun_ = false;
  bool is_known_ = false;
  Marks marks_;
};

}  // namespace vesper::sim
