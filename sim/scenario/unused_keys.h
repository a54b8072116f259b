// Finds the TOML keys that have no effect in a scenario because of its other settings, such as
// `queue` without `bandwidth`. The parser warns about such a key if the file sets it.
#pragma once

#include <string>
#include <vector>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

struct UnusedKey {
  std::string table;  // as a path: "cluster", "clients[0]"; empty: the top level
  std::string key;
  std::string why;  // completes the warning "KEY has no effect ..."
};

std::vector<UnusedKey> unused_keys(const Scenario& scenario, ScenarioUse use);

}  // namespace vesper::sim
