// Begins and ends the faults of a plan. They may overlap.
#pragma once

#include <map>
#include <set>

#include "sim/property/history.h"
#include "sim/world/world.h"

namespace vesper::property {

class NodeFaults {
 public:
  NodeFaults(sim::World& world, History& history) : world_(world), history_(history) {}

  // Its time counts from now.
  void add(const Fault& fault);
  // Call it between events.
  void run_due();
  bool are_over() const { return planned_.empty(); }

 private:
  void after(Duration delay, std::function<void()> step);
  void begin(const Fault& fault);
  // Returns what happened; nullptr: nothing.
  const char* strike(Fault::Kind kind, NodeId node, Duration length);
  void cut(NodeId from, NodeId to, Duration length);

  sim::World& world_;
  History& history_;
  const std::uint32_t nodes_ = world_.config().nodes;
  std::multimap<Instant, std::function<void()>> planned_;
  NodeId last_leader_;
  std::set<NodeId> halted_;                        // crashed, stopped or paused
  std::map<std::pair<NodeId, NodeId>, int> cuts_;  // how many faults cut each link
};

}  // namespace vesper::property
