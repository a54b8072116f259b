// Makes the clients that the steps of a scenario name.
#pragma once

#include "sim/faults/scripted.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

struct Cluster;

// Both must outlive the result.
std::unique_ptr<ScriptedClients> make_named_clients(const Scenario& scenario, Cluster& cluster);

}  // namespace vesper::sim
