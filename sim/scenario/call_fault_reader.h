// Parses a table [[fault]] of a scenario file, which aims a fault at one call of a client.
#pragma once

#include "sim/scenario/reader.h"

namespace vesper::sim {

// Requires: the scenario's steps have already been read.
CallFault read_call_fault(const toml::table& table, const Scenario& scenario, Problems& problems);
// Whether some step of the scenario names this client.
bool has_client(const Scenario& scenario, const std::string& name);

}  // namespace vesper::sim
