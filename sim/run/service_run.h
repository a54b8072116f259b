// The service's part of a run: a server at each member, the clients of [service], and their rules.
#pragma once

#include <memory>

#include "sim/check/clients/calls.h"
#include "sim/run/progress_probe.h"
#include "sim/scenario/scenario.h"
#include "sim/world/marks.h"

namespace vesper::sim {

struct Cluster;
class StockClient;

class ServiceRun {
 public:
  // All must outlive this. Requires: the scenario is drawn, and the world has not started.
  ServiceRun(const Scenario& scenario, World& world, CallChecker& calls);
  ~ServiceRun();

  // Those that steps name; nullptr: there are none.
  ScriptedClients* named_clients() const;
  // Requires: the scenario uses the service. Call it once.
  StockClient& start_stock_client();
  void start_clients();
  // They vanish in the middle of their work.
  void stop_clients();
  // Call it after each later event: they may have left an alarm, which stops the last writes.
  void disarm_alarms();
  // For a cluster that works: calls succeed at each member, and leave nothing behind.
  void probe(const ProgressProbe& how);

  // Nullptr: nothing in the scenario uses the service.
  Cluster* cluster();
  const std::optional<Violation>& violation() const { return violations_.first(); }
  const Marks& marks() const { return marks_; }

 private:
  struct Parts;

  // way-out: if disks have a size and all members work, a client of each can delete all keys,
  // compact, and write again.
  void probe_way_out(const ProgressProbe& how);

  Violations violations_;
  Marks marks_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace vesper::sim
