// Finds out why a cluster cannot work, and whether faults explain it. FaultLedger, an observer of
// the run, records the lasting faults of each node and link and when they began. From these and the
// state of the nodes, find_blame says which nodes the cluster needs (a majority of every
// configuration in force) and why each missing node is missing. If a fault explains every missing
// node, the cluster is excused; otherwise the run fails. The runner asks when a majority is lost,
// and the probe at the end of a run (progress_probe.h) asks again.
//
// sim/check/reach.h says which links and machines are too poor to count. A stopped clock does not
// excuse a cluster, because the node can still vote.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/world/observer.h"
#include "sim/world/world.h"

namespace vesper::sim {

class FaultLedger final : public WorldObserver {
 public:
  explicit FaultLedger(std::size_t nodes) : nodes_(nodes) {}

  struct Stop {
    Instant at;
    std::string why;
    bool is_explained = false;  // by a fault of the run, or by the node's removal
  };
  struct Node {
    Instant changed_at;        // last crash, start, pause or resume
    std::optional<Stop> stop;  // since the last start
    std::optional<Instant> wiped;
    std::optional<Instant> damaged;  // last damage to its disk or memory
    std::optional<Instant> error;    // last disk error since the last start
    std::optional<Instant> stalled;  // since when its disk is stalled
    std::optional<Instant> full;     // since when its disk is full
    bool was_full = false;           // at some time since the last start
  };
  const Node& node(NodeId id) const { return nodes_[id.value()]; }
  // When a fault last changed which links work.
  Instant links_changed_at() const { return links_changed_at_; }

  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_crash(Instant at, NodeId node) override { nodes_[node.value()].changed_at = at; }
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_wipe(Instant at, NodeId node) override { nodes_[node.value()].wiped = at; }
  void on_altered(Instant at, NodeId node) override;
  void on_damage(Instant at, NodeId node) override { nodes_[node.value()].damaged = at; }
  void on_disk_error(Instant at, NodeId node, DiskOperation) override {
    nodes_[node.value()].error = at;
  }
  void on_fault(Instant at, const Fault& fault) override;

 private:
  bool is_any_altered_ = false;
  std::vector<Node> nodes_;
  Instant links_changed_at_;
};

// Whether the disk accepts no writes because it is stalled or full. Requires: the node is up.
bool has_broken_disk(const World& world, const FaultLedger& faults, NodeId node);

struct Blame {
  // Some configuration in force has no working majority.
  bool is_stuck = false;
  // A fault explains every missing node.
  bool is_proved = false;
  // "needs 2 of {n0, n1, n2}; n1: ...; n2: ...". Empty if not stuck.
  std::string text;
};
Blame find_blame(const World& world, const FaultLedger& faults);

// Whether the leader reaches working majorities, even if their nodes do not reach each other.
bool has_working_leader(const World& world, const FaultLedger& faults);
// What still hinders the cluster without excusing it, as the end of a failure's text; or empty.
std::string lasting_hindrances(const World& world);
// Why the cluster has not formed, if a fault keeps a founder away.
std::optional<std::string> why_not_formed(const World& world, const FaultLedger& faults);

}  // namespace vesper::sim
