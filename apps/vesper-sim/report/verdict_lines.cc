#include "apps/vesper-sim/report/verdict_lines.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/watch.h"

namespace vesper::app {

namespace {

std::string verdict_line(const std::string& scenario, const sim::RunResult& result) {
  const std::string verdict =
      is_undecided(result) ? fmt::format("UNDECIDED scenario={} seed={}", scenario, result.seed)
                           : fmt::format("FAIL scenario={} seed={} violation={}", scenario,
                                         result.seed, result.violation);
  return fmt::format("{} at={}s event={}", verdict, seconds_text(result.at), result.event);
}

}  // namespace

std::string fail_line(const std::string& scenario, const sim::RunResult& result) {
  const std::string found = result.found.empty() ? "" : fmt::format("found: {}\n", result.found);
  const std::string line = result.line == 0 ? "" : fmt::format(" (line {})", result.line);
  // The first remark of a strict run is its violation.
  const bool is_told = result.violation == sim::kStrict && !result.remarks.empty();
  const std::string remarks = remark_lines(std::span(result.remarks).subspan(is_told ? 1 : 0));
  return fmt::format(
      "{}: {}{}\n{}{}", result.violation, result.detail, line,
      found + result.witnesses + result.explanation + remarks + skipped_line(result.skipped),
      verdict_line(scenario, result));
}

std::string skipped_line(const std::vector<std::string>& invariants) {
  return invariants.empty() ? "" : fmt::format("skipped: {}\n", fmt::join(invariants, ", "));
}

bool has_untested_line(const sim::RunResult& result) {
  return result.passed && std::ranges::any_of(result.remarks, &sim::Remark::shows_untested_line);
}

int exit_status_of(const sim::RunResult& result) {
  if (is_undecided(result) || has_untested_line(result)) return kExitUndecided;
  return result.passed ? kExitPassed : kExitViolation;
}

const char* verdict_of(const sim::RunResult& result) {
  if (!result.state.empty()) return "STOPPED";
  return exit_status_of(result) == kExitUndecided ? "UNDECIDED" : result.passed ? "PASS" : "FAIL";
}

std::string remark_line(const sim::Remark& remark) {
  if (remark.line == 0) return remark.kind + ": " + remark.text;
  return fmt::format("{}: {} (line {})", remark.kind, remark.text, remark.line);
}

std::string remark_lines(std::span<const sim::Remark> remarks) {
  std::string text;
  for (const sim::Remark& remark : remarks) text += remark_line(remark) + '\n';
  return text;
}

std::string seconds_text(Instant at) {
  return fmt::format("{}.{:06}", at.nanoseconds() / 1'000'000'000,
                     at.nanoseconds() / 1000 % 1'000'000);
}

}  // namespace vesper::app
