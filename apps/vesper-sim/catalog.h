// Finds scenario files by their names: the user's own, then those that come with the program.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"

namespace vesper::app {

// The first that exists: the file NAME, NAME.toml, scenarios/NAME.toml, the bundled NAME.toml.
Result<std::string> find_scenario(const std::string& name);

// What --all runs, sorted: the files of ./scenarios, or the bundled ones if it has none.
std::vector<std::string> scenario_files();
std::vector<std::string> scenario_files_in(const std::string& folder);

}  // namespace vesper::app
