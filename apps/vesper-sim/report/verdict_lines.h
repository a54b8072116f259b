// The lines in which the commands of vesper-sim report how a run ended.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "sim/run/runner.h"

namespace vesper::app {

// "FAIL scenario=... seed=... violation=... at=... event=...", after lines that say why. For a run
// without a verdict: "UNDECIDED scenario=... seed=... at=... event=..."
std::string fail_line(const std::string& scenario, const sim::RunResult& result);
// "no effect: the step heal at 3s changed nothing (line 8)"
std::string remark_line(const sim::Remark& remark);
// One line for each remark, each with its newline.
std::string remark_lines(std::span<const sim::Remark> remarks);
// Simulated seconds with six decimals, such as "1.250000".
std::string seconds_text(Instant at);

// Whether the run has passed, but has not tested a line of its file. Such a run has no verdict.
bool has_untested_line(const sim::RunResult& result);
int exit_status_of(const sim::RunResult& result);
// The first word of a run's result, such as "PASS".
const char* verdict_of(const sim::RunResult& result);
// Follows the remarks on such lines.
inline constexpr std::string_view kAdviceOnUntested =
    "not checked: correct what is named above, or add `optional = true` to each step, fault or "
    "expectation that may test nothing\n";

// Names the invariants that were not judged, with a newline. Empty if there are none.
std::string skipped_line(const std::vector<std::string>& invariants);

}  // namespace vesper::app
