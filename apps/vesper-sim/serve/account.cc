#include "apps/vesper-sim/serve/account.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "core/base/text.h"

namespace vesper::app {

namespace {

// Phrases that client libraries print when an injected fault makes a call fail.
constexpr const char* kErrorWords[] = {
    "etcdserver: ",      "unavailable",        "deadline exceeded", "connectionfailed",
    "connectiontimeout", "connection refused", "connection reset",  "connection aborted"};

bool has_error_words(const std::string& output) {
  const std::string tail = tail_of(output);
  // A test runner, recognised by the word FAIL, prints a summary after the error, so search the
  // whole tail. Other programs print the error last, so search only their last line.
  const bool has_summary = tail.contains("FAIL");
  const std::string lines = has_summary ? tail : tail.substr(tail.rfind("\n ") + 1);
  for (const std::string& line : split_exactly(ascii_lower_case(lines), '\n')) {
    const auto has = [&](const char* word) { return line.contains(word); };
    // etcd's Go client logs each failed attempt, even if a retry succeeds. Ignore those lines.
    if (!has("retrying of unary invoker") && std::ranges::any_of(kErrorWords, has)) return true;
  }
  return false;
}

bool repeats_error(const TestResult& test) {
  return !test.story.empty() && test.has_failed_soon && has_error_words(*test.failure + "\nFAIL");
}

}  // namespace

std::string tail_of(std::string_view output) {
  constexpr std::size_t kTailBytes = 4000;
  constexpr int kLines = 30;
  output.remove_prefix(output.size() - std::min(output.size(), kTailBytes));
  std::string text;
  for (int lines = 0; lines < kLines && !output.empty(); ++lines) {
    if (output.back() == '\n') output.remove_suffix(1);
    const std::size_t begin = output.rfind('\n') + 1;
    text.insert(0, fmt::format("  | {}\n", output.substr(begin)));
    output = output.substr(0, begin);
  }
  return text;
}

bool repeats_error(const TrialResult& failed) {
  if (failed.faults() == 0 || failed.run.violation != kCommandFailed) return false;
  if (failed.report.faults.has_gone_on) return false;
  if (!lines_of_remarks(failed.remarks).empty()) return false;  // the calls show a real mistake
  std::optional<bool> all_do;
  for (const TestResult& test : failed.tests) {
    if (test.failure) all_do = all_do.value_or(true) && repeats_error(test);
  }
  const std::size_t after_fault = std::min(failed.bytes_after_fault, failed.output.size());
  return all_do.value_or(has_error_words(failed.output.substr(failed.output.size() - after_fault)));
}

std::string account_of(const TestResult& failed) {
  return fmt::format("test {} {}\n{}{}", failed.name,
                     repeats_error(failed) ? "repeats the injected error" : "fails",
                     tail_of(*failed.failure), failed.story);
}

std::string account_of(const TrialResult& failed) {
  const sim::RunResult& run = failed.run;
  std::string tests;
  std::string repeaters;
  bool has_own_message = false;
  for (const TestResult& test : failed.tests) {
    if (test.failure) (repeats_error(test) ? repeaters : tests) += account_of(test);
    has_own_message = has_own_message || (test.failure && !test.failure->empty());
  }
  tests += repeaters;
  if (const TestResult* test = failed.failed_test(); test != nullptr && tests.empty())
    tests = fmt::format("test {} fails\n{}", test->name, test->story);
  // A suite's last lines are about later tests, so a test's own message replaces them.
  const bool shows_output = !has_own_message || run.violation != kCommandFailed;
  // If the failed test has met no fault, those of the earlier tests may be the cause.
  const bool shows_all = failed.failed_test() == nullptr || failed.failed_test()->story.empty();
  return fmt::format("{}: {}{}\n{}{}{}{}{}{}{}", run.violation, run.detail,
                     run.line == 0 ? "" : fmt::format(" (line {})", run.line),
                     run.found.empty() ? "" : "found: " + run.found + '\n', run.explanation,
                     shows_output ? tail_of(failed.output) : "", tests,
                     shows_all ? failed.story : "", failed.report.faults.expired,
                     lines_of_remarks(failed.remarks) + lines_of_suspicions(failed.remarks));
}

std::string advice_on_faults(const TrialResult& failed) {
  const FaultReport& faults = failed.report.faults;
  if (failed.scenario.call_faults.empty()) return {};
  const char* const errors = repeats_error(failed)
                                 ? "it seems to repeat only the injected error. "
                                   "For tests that expect no errors, pass --no-errors\n"
                                 : "";
  const sim::CallFault* const lasting =
      faults.lasting ? &faults.fired.at(faults.lasting->place) : nullptr;
  if (lasting != nullptr && failed.run.violation == kCommandFailed &&
      !is_lasting_cut(lasting->kind, lasting->length)) {
    return fmt::format(
        "the command gave up while the fault {} still lasted. If it need not wait so long, bound "
        "the faults with --longest-fault TIME\n{}",
        row_of(lasting->kind).word, errors);
  }
  std::set<std::string_view> kinds;
  for (const sim::CallFault& each : failed.scenario.call_faults) kinds.insert(name_in_model(each));
  return fmt::format("if your program need not survive this, pass --without {}\n{}",
                     fmt::join(kinds, ","), errors);
}

}  // namespace vesper::app
