// Checks that sick machines are not much worse for clients than dead ones. The check needs no
// formula for what a cluster can serve, because it compares the run with a control run. The control
// repeats the same steps, and then crashes the sick machines. The invariant is:
//   worse-than-dead  the clients have at least a quarter as many successes as in the control. If
//                    nearly all calls of the StockClient succeed in the control, nearly as many
//                    succeed with the sick machines
#pragma once

#include "sim/clients/crowd.h"
#include "sim/run/service_run.h"

namespace vesper::sim {

// The running members outside the largest healthy quorum. Empty if all running members are healthy,
// or if there is no healthy quorum.
std::vector<NodeId> sick_minority(const World& world);

// The numbers of successful requests in a span of time.
struct Served {
  std::uint64_t of_all = 0;
  std::uint64_t of_stock_client = 0;
  std::string last_failure;  // of the stock client
};

// Adds a StockClient, which behaves like an ordinary etcd application, to a run whose steps are
// over. Then counts the successful requests of all clients.
class ServiceMeter {
 public:
  // `step` runs one event of the simulation, and returns false if the run has failed.
  ServiceMeter(World& world, const Crowd& crowd, ServiceRun& service, std::function<bool()> step);
  ~ServiceMeter();

  // Gives the cluster time to notice its faults, and then counts successes for a fixed time.
  Served measure();
  // Counts like measure(), but returns nothing as soon as the clients have been served well for a
  // few seconds. Most runs therefore need no control run.
  std::optional<Served> measure_if_poor();

 private:
  Served count(Duration time);

  World& world_;
  const Crowd& crowd_;
  StockClient& stock_;
  const std::function<bool()> step_;
  bool has_failed_ = false;
};

// Describes how the run with the `sick` machines breaks the invariant `worse-than-dead`. Returns
// nullopt if the invariant holds.
std::optional<std::string> worse_than_dead(const World& world, const std::vector<NodeId>& sick,
                                           const Served& served, const Served& control,
                                           Marks& marks);

}  // namespace vesper::sim
