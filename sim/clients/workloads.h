// Runs the simulated clients that a ServiceSpec asks for. Each client runs a random program
// (workload.h), and suffers random pauses, broken connections and crashes.
#pragma once

#include <list>

#include "sim/clients/workload.h"

namespace vesper::sim {

class Workloads {
 public:
  // Starts the clients. `spares` is how many machines the operator clients may add to the cluster.
  Workloads(Cluster& cluster, std::uint32_t spares);
  // Crashes all clients for good.
  void stop();
  // Sends a request to disarm one alarm that the clients have left raised, unless such a request is
  // still open. Call this repeatedly to disarm all alarms.
  void disarm_alarms();

 private:
  std::optional<NodeId> next_leader();
  using Maker = std::unique_ptr<Workload> (*)(Client&, Noticeboard&);
  struct Process {
    std::unique_ptr<Client> client;
    Maker make;
    RandomStream faults;
    std::uint64_t id = 0;
    Turns turns{*client, id};
    std::unique_ptr<Workload> program;
  };

  // Adds `count` clients. `root_percent` is the chance that a client's user has the role root. If
  // it is nullopt, the clients have no fixed user: their program picks a certificate for each call.
  void add(const std::string& name, Maker make, std::uint64_t first_id, std::uint64_t count,
           std::optional<std::uint64_t> root_percent);
  void start(Process& process);
  void plan_fault(Process& process);

  Cluster& cluster_;
  Noticeboard board_;
  std::list<Process> processes_;
  std::unique_ptr<Client> disarmer_;
  bool is_disarming_ = false;
  NodeId last_visited_;  // by next_leader()
  bool has_stopped_ = false;
};

}  // namespace vesper::sim
