// Reads a table [[fault]].
#pragma once

#include "sim/scenario/reader.h"

namespace vesper::sim {

// Requires: the scenario has its steps.
CallFault read_call_fault(const toml::table& table, const Scenario& scenario, Problems& problems);
// Whether one of its steps is by this client.
bool has_client(const Scenario& scenario, const std::string& name);

}  // namespace vesper::sim
