// Records what faults have done to each machine, for the checks of liveness. From this record, the
// ledger decides whether a fault explains why a node has stopped itself.
#pragma once

#include <optional>
#include <vector>

#include "sim/world/observer.h"

namespace vesper::sim {

class World;

class FaultLedger final : public WorldObserver {
 public:
  explicit FaultLedger(std::size_t nodes) : nodes_(nodes) {}

  struct Stop {
    Instant at;
    Error reason;
    bool follows_fault = false;  // a fault explains `reason`
  };
  struct Node {
    Instant changed_at;        // last crash, start, pause or resume
    std::optional<Stop> stop;  // since the last start
    std::optional<Instant> wiped;
    std::optional<Instant> damaged;    // last damage to its disk or memory
    std::optional<Instant> error;      // last disk error since the last start
    std::optional<Instant> stalled;    // since when its disk is stalled
    std::optional<Instant> full;       // since when its disk is full
    std::optional<Instant> led_until;  // Instant::never() while it leads
    bool was_full = false;             // the disk was full at some time since the last start
    bool was_covered = false;          // a volume was mounted over its files since the last start
    // The node has forced a new cluster. That needs disk space for a snapshot beside the whole log,
    // and so explains a stop for lack of space.
    bool was_forced = false;
    std::uint64_t life = 0;
  };
  const Node& node(NodeId id) const { return nodes_[id.value()]; }
  // Whether a fault or the node's removal explains why it stopped. Requires: the node has stopped.
  bool explains_stop(const World& world, NodeId node) const;
  // When a fault last changed which links work.
  Instant links_changed_at() const { return links_changed_at_; }

  void on_renamed(Instant at, NodeId former, NodeId node) override;
  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_crash(Instant at, NodeId node) override { nodes_[node.value()].changed_at = at; }
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_wipe(Instant at, NodeId node) override { nodes_[node.value()].wiped = at; }
  void on_altered(Instant at, NodeId node) override;
  void on_damage(Instant at, NodeId node) override { nodes_[node.value()].damaged = at; }
  void on_disk_error(Instant at, NodeId node, DiskOperation /*operation*/) override {
    nodes_[node.value()].error = at;
  }
  void on_fault(Instant at, const Fault& fault) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;

 private:
  bool follows_fault(const Node& of, ErrorCode reason) const;

  bool is_any_altered_ = false;
  std::vector<Node> nodes_;
  Instant links_changed_at_;
};

}  // namespace vesper::sim
