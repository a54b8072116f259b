// The lines in which the commands of vesper-sim report how a run ended.
#pragma once

#include <span>
#include <string>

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

}  // namespace vesper::app
