#include "apps/vesper-sim/matrix.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "apps/vesper-sim/watch.h"
#include "core/base/json_object.h"

namespace vesper::app {

namespace {

constexpr sim::Mark kFaultMarks[] = {"crash",
                                     "death in the middle of a turn",
                                     "death at a disk's operation",
                                     "pause",
                                     "node slowed",
                                     "state altered on purpose",
                                     "partition",
                                     "one direction cut",
                                     "link clogged",
                                     "frame lost",
                                     "frame lost in a burst",
                                     "frame repeated",
                                     "frame held back",
                                     "corrupted frame ignored",
                                     "frame of the past replayed",
                                     "client's request lost",
                                     "client's answer lost",
                                     "clock drift",
                                     "clock leapt ahead",
                                     "clock stood still",
                                     "disk slowed",
                                     "disk stalled",
                                     "disk full",
                                     "disk wiped",
                                     "disk damaged",
                                     "sync failed",
                                     "disk error: read",
                                     "disk error: write",
                                     "disk error: create",
                                     "disk error: rename",
                                     "disk error: sync",
                                     "write misdirected",
                                     "write lost",
                                     "file's name lost",
                                     "removed file came back"};
constexpr sim::Mark kRepairMarks[] = {"torn tail cut", "entries truncated", "snapshot installed",
                                      "doubt over: repaired"};
constexpr sim::Mark kRefusalMarks[] = {"answer: no room", "wiped node refused",
                                       "damaged directory refused"};
constexpr sim::Mark kStopMarks[] = {"node with a wrong state stopped",
                                    "node stopped by a disk's error"};

bool has_any_mark(const sim::RunResult& run, std::span<const sim::Mark> marks) {
  return std::any_of(marks.begin(), marks.end(),
                     [&](sim::Mark mark) { return run.marks[mark] > 0; });
}

}  // namespace

FaultMatrix::FaultMatrix() {
  for (const sim::Mark fault : kFaultMarks) rows_.push_back({fault});
}

void FaultMatrix::add(const sim::RunResult& run) {
  const bool has_repaired = has_any_mark(run, kRepairMarks);
  const bool has_refused = has_any_mark(run, kRefusalMarks);
  const bool has_stopped = has_any_mark(run, kStopMarks) || !run.stuck.empty();
  for (Row& row : rows_) {
    if (run.marks[row.fault] == 0) continue;
    row.times += run.marks[row.fault];
    ++row.runs;
    if (run.passed && !has_repaired && !has_refused && !has_stopped) ++row.masked;
    if (has_repaired) ++row.repaired;
    if (has_refused) ++row.refused;
    if (has_stopped) ++row.stopped;
    if (!run.passed && !is_undecided(run)) ++row.failed;
  }
}

std::string FaultMatrix::report() const {
  constexpr const char* kLine = "{:<32}{:>10}{:>9}{:>9}{:>9}{:>9}{:>9}{:>9}\n";
  std::string text = fmt::format(kLine, "fault", "times", "runs", "masked", "repaired", "refused",
                                 "stopped", "failed");
  for (const Row& row : rows_) {
    text += fmt::format(kLine, sim::kMarkNames[row.fault.place()], row.times, row.runs, row.masked,
                        row.repaired, row.refused, row.stopped, row.failed);
  }
  return text;
}

std::string FaultMatrix::json() const {
  JsonObject json({.is_spaced = true});
  json.object("faults");
  for (const Row& row : rows_) {
    json.object(sim::kMarkNames[row.fault.place()]).add("times", row.times).add("runs", row.runs);
    json.add("masked", row.masked).add("repaired", row.repaired).add("refused", row.refused);
    json.add("stopped", row.stopped).add("failed", row.failed).end();
  }
  return json.finish();
}

}  // namespace vesper::app
