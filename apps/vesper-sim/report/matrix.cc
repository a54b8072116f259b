#include "apps/vesper-sim/report/matrix.h"

#include <fmt/format.h>

#include <algorithm>

#include "apps/vesper-sim/watch.h"
#include "core/base/json_object.h"

namespace vesper::app {

namespace {

bool has_mark_with(unsigned use, const sim::RunResult& run) {
  return std::ranges::any_of(sim::Mark::all_with(use),
                             [&](sim::Mark mark) { return run.marks[mark] > 0; });
}

}  // namespace

FaultMatrix::FaultMatrix() {
  for (const sim::Mark fault : sim::Mark::all_with(sim::mark_use::kFault)) rows_.push_back({fault});
}

void FaultMatrix::add(const sim::RunResult& run, bool has_failed) {
  const bool has_repaired = has_mark_with(sim::mark_use::kRepair, run);
  const bool has_refused = has_mark_with(sim::mark_use::kRefusal, run);
  const bool has_stopped = has_mark_with(sim::mark_use::kStop, run) || !run.stuck.empty();
  for (Row& row : rows_) {
    if (run.marks[row.fault] == 0) continue;
    row.times += run.marks[row.fault];
    ++row.runs;
    if (run.passed && !has_repaired && !has_refused && !has_stopped) ++row.masked;
    if (has_repaired) ++row.repaired;
    if (has_refused) ++row.refused;
    if (has_stopped) ++row.stopped;
    if (has_failed) ++row.failed;
  }
}

std::string FaultMatrix::report() const {
  constexpr const char* kLine = "{:<32}{:>10}{:>9}{:>9}{:>9}{:>9}{:>9}{:>9}\n";
  std::string text = fmt::format(kLine, "fault", "times", "runs", "masked", "repaired", "refused",
                                 "stopped", "failed");
  for (const Row& row : rows_) {
    text += fmt::format(kLine, row.fault.name(), row.times, row.runs, row.masked, row.repaired,
                        row.refused, row.stopped, row.failed);
  }
  return text;
}

std::string FaultMatrix::json() const {
  JsonObject json({.is_spaced = true});
  json.object("faults");
  for (const Row& row : rows_) {
    json.object(row.fault.name()).add("times", row.times).add("runs", row.runs);
    json.add("masked", row.masked).add("repaired", row.repaired).add("refused", row.refused);
    json.add("stopped", row.stopped).add("failed", row.failed).end();
  }
  return json.finish();
}

}  // namespace vesper::app
