// Provides the controls (control experiments) that keep the shrinker from changing the cause of a
// failure. The same violation does not prove the same cause: for example, an expected write also
// fails to happen once the shrinker has removed the clients or a restart. A control is an edit that
// might cure the scenario, that is, make it pass. The edit may disable one step, reset one setting
// to its default, or extend a deadline. If such an edit cures the original scenario, it must cure
// every shrunk scenario too (same_failure.h).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

struct Control {
  std::string what;  // completes "it passes ...", such as "without its faults"
  // Applies the edit to the original scenario, or to a shrunk version of the original.
  std::function<Result<Scenario>(Scenario)> apply;
  // True if the edit affects the whole scenario. A pass after such an edit is trusted as a cure,
  // whereas a pass after a small edit may be due to changed timing alone.
  bool is_broad = false;
};

// The control that makes the deadlines of expectations and calls several times as long.
Control more_time();
// All controls that are worth trying, except more_time(). `failed_line` is the line of the step or
// expectation that failed; no control is made to remove that line.
std::vector<Control> controls_for(const Scenario& scenario, std::uint32_t failed_line);

// Whether the table describes the machines or the random clients, and not what happens to them.
bool is_setting(std::string_view header);

}  // namespace vesper::sim
