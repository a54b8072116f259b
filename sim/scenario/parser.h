// Parses a scenario's text (TOML; apps/manual/simulate/scenarios.md describes the language). It is
// strict: an unknown key, a value of the wrong type and an unknown name are errors. Every error
// gives file, line and column, and what was expected. The parser reads no files: the caller
// supplies the text.
#pragma once

#include <string_view>

#include "core/base/result.h"
#include "sim/scenario/scenario.h"

namespace vesper::sim {

// `file` is the name of the text in errors. Errors: kInvalid, "file:line:column: expected ...".
Result<Scenario> parse_scenario(std::string_view text, std::string_view file,
                                ScenarioUse use = ScenarioUse::kRun);
// Reads only the keys of a table [fault_model]. Errors: kInvalid, without a position.
Result<FaultModel> parse_fault_model(std::string_view keys);

}  // namespace vesper::sim
