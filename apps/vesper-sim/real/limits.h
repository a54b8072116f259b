// The part of the scenario language that real processes can carry out.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "sim/scenario/scenario.h"

namespace vesper::app::real {

// Errors: kInvalid, with the position and the reason of each line that a real run cannot carry out.
// `file` is the scenario's name in the message.
Status check_limits(const sim::Scenario& scenario, std::string_view file);
// Like sim::drawn, but [nemesis] draws only the steps that a real run can carry out.
sim::Scenario drawn_within_limits(sim::Scenario scenario, std::uint64_t seed);
// The options of vesperd for the keys of [cluster]. Requires: the scenario is drawn.
std::vector<std::string> options_for(const sim::ClusterSpec& cluster);

}  // namespace vesper::app::real
