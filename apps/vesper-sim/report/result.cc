#include "apps/vesper-sim/report/result.h"

namespace vesper::app {

void add_remark(const sim::Remark& remark, JsonObject& json) {
  json.add("kind", remark.kind).add("line", remark.line).add("text", remark.text);
}

void add_remarks(const sim::RunResult& result, JsonObject& json) {
  json.array("remarks");
  for (const sim::Remark& remark : result.remarks) {
    add_remark(remark, json.object());
    json.end();
  }
  json.end();
}

void add_result(const sim::RunResult& result, JsonObject& json) {
  const sim::WorldCounts& counts = result.counts;
  json.add("seed", result.seed).add("passed", result.passed).add("at", result.at.nanoseconds());
  json.add("event", result.event).add("events", counts.events).add("faults", counts.faults);
  json.add("operations", counts.operations).add("deliveries", counts.deliveries);
  json.add("hash", hash_digits(result.hash));
  json.add("marks", result.marks.times()).add("recovery", result.recovery.after);
  json.add("inputs", result.marks.inputs());
  if (!result.stuck.empty()) json.add("stuck", result.stuck);
  if (!result.skipped.empty()) json.add("skipped", result.skipped);
  if (const auto& clients = result.clients) {
    json.add("successes", clients->successes).add("p50", clients->p50.nanoseconds());
    json.add("p99", clients->p99.nanoseconds()).add("unserved", clients->failures);
    json.add("measured", clients->measured);
    json.add("outage", clients->longest_outage.length().nanoseconds());
  }
  if (!result.remarks.empty()) add_remarks(result, json);
  if (result.passed) return;
  if (result.line != 0) json.add("line", result.line);
  if (!result.steps_to_come.empty()) json.add("steps_to_come", result.steps_to_come);
  if (!result.witnesses.empty()) json.add("witnesses", result.witnesses);
  if (!result.explanation.empty()) json.add("explanation", result.explanation);
  json.add("violation", result.violation).add("detail", result.detail).add("found", result.found);
}

sim::RunResult read_result(JsonMembers& in) {
  sim::RunResult result;
  result.seed = in.number("seed");
  result.passed = in.truth("passed");
  result.at = Instant::from_nanoseconds(static_cast<std::int64_t>(in.number("at")));
  result.event = in.number("event");
  result.counts.events = in.number("events");
  result.counts.faults = in.number("faults");
  result.counts.operations = in.number("operations");
  result.counts.deliveries = in.number("deliveries");
  result.hash = in.hash("hash");
  std::size_t mark = 0;
  for (const auto& times : in.list("marks", "a number for each mark", sim::kCounts)) {
    result.marks.times()[mark++] = in.number_of(&times, "marks");
  }
  std::size_t word = 0;
  for (const auto& bits :
       in.list("inputs", "the words of a bit set", result.marks.inputs().size())) {
    result.marks.inputs()[word++] = in.number_of(&bits, "inputs");
  }
  std::size_t step = 0;
  for (const auto& after :
       in.list("recovery", "a number or null for each step", sim::Recovery::kSteps)) {
    if (!after.IsNull()) result.recovery.after[step] = in.number_of(&after, "recovery");
    ++step;
  }
  if (in.has("stuck")) result.stuck = in.text("stuck");
  if (in.has("skipped")) {
    for (const auto& name : in.list("skipped", "a list of names"))
      result.skipped.push_back(in.text_of(&name, "skipped"));
  }
  if (in.has("successes")) {
    const auto time = [&](const char* name) {
      return Duration::nanoseconds(static_cast<std::int64_t>(in.number(name)));
    };
    result.clients = {.successes = in.number("successes"),
                      .p50 = time("p50"),
                      .p99 = time("p99"),
                      .longest_outage = {.to = Instant() + time("outage")},
                      .failures = in.number("unserved"),
                      .measured = in.number("measured")};
  }
  if (in.has("remarks")) {
    for (const auto& each : in.list("remarks", "a list of remarks")) {
      const std::uint64_t line = in.number_of(JsonMembers::find_in(each, "line"), "line");
      result.remarks.push_back({.kind = in.text_of(JsonMembers::find_in(each, "kind"), "kind"),
                                .line = static_cast<std::uint32_t>(line),
                                .text = in.text_of(JsonMembers::find_in(each, "text"), "text")});
    }
  }
  if (!result.passed) {
    if (in.has("line")) result.line = static_cast<std::uint32_t>(in.number("line"));
    result.violation = in.text("violation");
    result.detail = in.text("detail");
    result.found = in.text("found");
    if (in.has("steps_to_come")) {
      for (const auto& place : in.list("steps_to_come", "a list of numbers"))
        result.steps_to_come.push_back(in.number_of(&place, "steps_to_come"));
    }
    if (in.has("witnesses")) result.witnesses = in.text("witnesses");
    if (in.has("explanation")) result.explanation = in.text("explanation");
  }
  return result;
}

}  // namespace vesper::app
