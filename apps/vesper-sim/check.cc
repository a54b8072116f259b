#include <fmt/format.h>

#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "sim/check/clients/linearizability.h"

namespace vesper::app {

int check_command(const std::string& history_file) {
  const Result<std::string> text = read_file(history_file);
  if (!text.ok()) return refuse_input(text.error().message);
  const Result<sim::History> history = sim::parse_history(text.value());
  if (!history.ok())
    return refuse_input(fmt::format("{}: {}", history_file, history.error().message));
  if (history.value().empty())
    return refuse_input(fmt::format("{}: no operation: nothing was recorded", history_file));
  const sim::Linearizability judged = sim::check_by_search(history.value());
  if (judged.ok()) {
    fmt::print("PASS history={} operations={}\n", history_file, history.value().size());
    return kExitPassed;
  }
  const bool undecided = judged.verdict == sim::Linearizability::Verdict::kUndecided;
  fmt::print("{}\nFAIL history={} operations={} violation={}\n", judged.detail, history_file,
             history.value().size(), undecided ? "undecided" : "linearizability");
  return kExitViolation;
}

}  // namespace vesper::app
