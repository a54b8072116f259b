// The part of a run that exercises the client API (core/service). It owns a server for each member,
// the clients of the scenario's table [service], and the checker of their calls.
#pragma once

#include <memory>

#include "sim/check/violation.h"
#include "sim/run/progress_probe.h"
#include "sim/scenario/scenario.h"
#include "sim/world/marks.h"

namespace vesper::sim {

struct Cluster;
class Histories;
class StockClient;

class ServiceRun {
 public:
  // The arguments must outlive this object. Requires: the scenario has no random choice left (see
  // drawn()), and the world has not started.
  ServiceRun(const Scenario& scenario, World& world, Histories& histories);
  ~ServiceRun();

  // The clients that the scenario's steps name; nullptr if there are none.
  ScriptedClients* named_clients() const;
  // Call at most once. Requires: the scenario uses the service.
  StockClient& start_stock_client();
  void start_clients();
  // Crashes the clients of [service] in the middle of their work.
  void stop_clients();
  // Call after each event that follows stop_clients(). The stopped clients may have left an alarm
  // raised, which would block the writes of the final checks.
  void disarm_alarms();
  // If the cluster has a healthy quorum, checks that calls succeed at each healthy member, and that
  // the member then holds no leftover calls, requests or timers.
  void probe(const ProgressProbe& how);

  // Returns nullptr if nothing in the scenario uses the service.
  Cluster* cluster();
  const std::optional<Violation>& violation() const { return violations_.first(); }
  const Marks& marks() const { return marks_; }

 private:
  struct Parts;

  // Checks the invariant `way-out`: if the disks have a limited size and all members work, then a
  // client at any member can delete all keys, compact, and write again.
  void probe_way_out(const ProgressProbe& how);

  Violations violations_;
  Marks marks_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace vesper::sim
