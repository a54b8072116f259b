// Creates the named clients of a scenario, which carry out the steps that have the key `client`.
#pragma once

#include "sim/faults/verbs/scripted.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

struct Cluster;

// The scenario and the cluster must outlive the result.
std::unique_ptr<ScriptedClients> make_named_clients(const Scenario& scenario, Cluster& cluster);

}  // namespace vesper::sim
