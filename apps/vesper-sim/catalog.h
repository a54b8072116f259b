// Finds scenario files by their names: the user's own, then those that come with the program.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"

namespace vesper::app {

// Returns the first of these files that exists: NAME, NAME.toml, scenarios/NAME.toml, and the
// bundled NAME.toml.
Result<std::string> find_scenario(const std::string& name);

// The sorted files that --all runs: the scenarios in ./scenarios, or the bundled scenarios if that
// folder has none.
std::vector<std::string> scenario_files();
std::vector<std::string> scenario_files_in(const std::string& folder);

}  // namespace vesper::app
