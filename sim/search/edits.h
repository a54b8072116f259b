// Changes a scenario as a person would change its file: by setting or removing keys and tables. The
// shrinker uses edits for its controls (controls.h), and for a cure that the user names.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "sim/scenario/serializer.h"

namespace vesper::sim {

using Tables = std::vector<TableText>;

// The steps and expectations of the result keep the lines of the author's file.
// Errors: kInvalid, with the parser's message, if the edited file is not a valid scenario.
Result<Scenario> edited(const Scenario& scenario, const std::function<void(Tables&)>& edit);
// An empty value removes the key.
void set_key(TableText& table, const std::string& key, const std::string& value);

// A note with the step's trigger, name and `as`, so that the rest of the scenario still fits.
Step without_effect(Step step);

// Applies edits of the form WHERE.KEY=VALUE. WHERE is the name of a step, or else a table such as
// `cluster`, `disk.n0` or `expect`; without WHERE, the key is at the top level. An empty VALUE
// removes the key, and STEP.do=note takes the effect out of a step.
// Errors: kInvalid, if WHERE names nothing or the result is not a valid scenario.
Result<Scenario> with_edits(Scenario scenario, const std::vector<std::string>& edits);

}  // namespace vesper::sim
