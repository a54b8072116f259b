// The clients that a ServiceSpec names, each with its workload, and their random faults.
#pragma once

#include <list>

#include "sim/clients/workload.h"

namespace vesper::sim {

class Workloads {
 public:
  // Starts them. `spares`: the machines that their operators may add.
  Workloads(Cluster& cluster, std::uint32_t spares);
  // All crash, and none starts again.
  void stop();
  // Goes on to disarm the alarms that they have left.
  void disarm_alarms();

 private:
  using Maker = std::unique_ptr<Workload> (*)(Client&, Noticeboard&);
  struct Process {
    std::unique_ptr<Client> client;
    Maker make;
    RandomStream faults;
    std::uint64_t id = 0;
    Turns turns{*client, id};
    std::unique_ptr<Workload> program;
  };

  // Without `root_percent`, the program chooses a certificate for each call.
  void add(const std::string& name, Maker make, std::uint64_t first_id, std::uint64_t count,
           std::optional<std::uint64_t> root_percent);
  void start(Process& process);
  void plan_fault(Process& process);

  Cluster& cluster_;
  Noticeboard board_;
  std::list<Process> processes_;
  std::unique_ptr<Client> disarmer_;
  bool is_disarming_ = false;
  bool has_stopped_ = false;
};

}  // namespace vesper::sim
