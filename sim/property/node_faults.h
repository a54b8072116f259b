// Injects the cluster faults (Plan::faults) of a property test, and ends each fault after its
// length. Faults may overlap.
#pragma once

#include <map>
#include <set>

#include "sim/property/case_timing.h"
#include "sim/property/history.h"
#include "sim/service/cluster.h"

namespace vesper::property {

class NodeFaults {
 public:
  NodeFaults(sim::Cluster& cluster, const sim::StoreModel& model, const CaseTiming& timing,
             History& history)
      : world_(cluster.world),
        injector_(cluster.faults),
        model_(model),
        timing_(timing),
        history_(history) {}

  // Schedules the fault. Fault::at counts from now.
  void add(const Fault& fault);
  // Begins and ends the faults that are due. Call this between the events of the simulation.
  void run_due();
  bool are_over() const { return planned_.empty(); }
  // Chooses the fault for a message to a client, if any. During a Fault::kCompact, every second
  // batch of watch events makes the watch lose its connection, so that the watch has to resume.
  std::optional<sim::FaultChoice> fault_for(const sim::Target& target);

 private:
  void after(Duration delay, std::function<void()> step);
  void begin(const Fault& fault);
  // Applies the fault to the node. Returns a text for the history, or nullptr if nothing happened.
  const char* strike(Fault::Kind kind, NodeId node, Duration length);
  void cut(NodeId from, NodeId to, Duration length);
  void compact_until(Instant end);

  sim::World& world_;
  sim::Injector& injector_;
  const sim::StoreModel& model_;
  const CaseTiming& timing_;
  History& history_;
  Instant compacts_until_;
  // For each client, the number of batches of watch events during faults of the kind kCompact.
  std::map<std::string, int> batches_;
  bool is_compacting_ = false;
  const std::uint32_t nodes_ = world_.config().nodes;
  std::multimap<Instant, std::function<void()>> planned_;
  NodeId last_leader_;
  std::set<NodeId> halted_;                        // crashed, stopped or paused
  std::map<std::pair<NodeId, NodeId>, int> cuts_;  // how many faults cut each link
};

}  // namespace vesper::property
