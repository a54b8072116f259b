// Provides the controls (control experiments) that keep the shrinker from changing the cause of a
// failure. The same violation does not prove the same cause: for example, an expected write also
// fails to happen once the shrinker has removed the clients or a restart. A control is an edit that
// might cure the scenario: one step has no effect, one setting has its default, a deadline is
// longer. If such an edit cures the original, it must cure every smaller scenario too
// (same_failure.h).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

struct Control {
  std::string what;  // completes "it passes ...", such as "without its faults"
  // Works for the scenario that the control was made for, and for smaller ones made from it.
  std::function<Result<Scenario>(Scenario)> apply;
  // The control changes the whole scenario, so a run that then passes does not pass merely by other
  // timing.
  bool is_broad = false;
};

// Gives every expectation and every call several times as long.
Control more_time();
// All controls that are worth a try, except for more_time. `failed_line` is that of the step or
// expectation that failed, which no control takes away.
std::vector<Control> controls_for(const Scenario& scenario, std::uint32_t failed_line);

// Whether the table describes the machines or the random clients, and not what happens to them.
bool is_setting(std::string_view header);

}  // namespace vesper::sim
