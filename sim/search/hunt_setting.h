// What the random search draws before any fault: the machines, and the workload.
#pragma once

#include "sim/scenario/random/hunt_chain.h"

namespace vesper::sim::hunt {

// hunt_machines.cc: the cluster's size and options, its network, disks and clocks.
void draw_machines(Dice& draws, Scenario& scenario);
// In half of the seeds, some waits of the nodes get other lengths, mostly much shorter ones.
void draw_waits(Dice draws, ClusterSpec& cluster);

// hunt_workloads.cc. Sets Scenario::duration to the time that the workload needs, and returns when
// faults may begin.
Duration draw_workload(Dice& draws, Scenario& scenario);

// hunt_pressure.cc: workloads that press on one limit. Each scales that part of the machines to
// what its clients do, because a run is too short to reach a limit of the real size.
Duration fill_links(Dice& draws, Scenario& scenario);
Duration feed_far_member(Dice& draws, Scenario& scenario);
Duration fill_cpus(Dice& draws, Scenario& scenario);
Duration fill_disks(Dice& draws, Scenario& scenario);
Duration read_slowly(Dice& draws, Scenario& scenario);
Duration pause_backups(Dice& draws, Scenario& scenario);
Duration shrink_store(Dice& draws, Scenario& scenario);

}  // namespace vesper::sim::hunt
