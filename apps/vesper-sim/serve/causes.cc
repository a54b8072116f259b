#include "apps/vesper-sim/serve/causes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "apps/vesper-sim/serve/account.h"
#include "apps/vesper-sim/serve/control_socket.h"
#include "core/base/text.h"
#include "sim/shrink/same_failure.h"

namespace vesper::app {

namespace {

constexpr std::size_t kSeedsOfCauseListed = 10;

// The line in which pytest or Go gives the reason of a failure, or else the last line.
std::string message_in(const std::string& output) {
  std::string last;
  std::string marked;
  for (const std::string& quoted : split_exactly(tail_of(output), '\n')) {
    const std::size_t begin = quoted.find_first_not_of(" \t", quoted.find('|') + 1);
    if (begin == std::string::npos) continue;
    last = quoted.substr(begin);
    if ((marked.empty() && (last.starts_with("E ") || last.starts_with("panic:"))) ||
        last.contains("_test.go:"))
      marked = last;
  }
  return marked.empty() ? last : marked;
}

// Removes the words with which serve has replaced the middle of a long message.
std::string without_mark_of_cut(std::string message) {
  if (const std::size_t at = message.find(kMarkOfCut); at != std::string::npos)
    message.erase(at, kMarkOfCut.size());
  return message;
}

std::string summary_of(const TrialResult& failed) {
  const TestResult* const test = failed.failed_test();
  std::string text = test == nullptr ? "" : "test " + test->name + ": ";
  if (!failed.remarks.empty())
    return text.append(sim::kCallRemarkWords[static_cast<std::size_t>(failed.remarks[0].kind)]);
  if (failed.run.violation == kCommandHangs) return text + "the command hangs";
  if (failed.run.violation != kCommandFailed) return text + failed.run.violation;
  const bool has_message = test != nullptr && test->failure && !test->failure->empty();
  const std::string message = message_in(has_message ? *test->failure : failed.output);
  return text + (message.empty() ? failed.run.detail : message);
}

}  // namespace

std::string symptom_of(const TrialResult& failed) {
  const TestResult* const test = failed.failed_test();
  return fmt::format("{} {} {} {}", failed.run.violation, failed.run.line,
                     test == nullptr ? "" : test->name, sim::without_numbers(summary_of(failed)));
}

bool can_be_accepted(const std::string& text) {
  return !sim::without_numbers(text).empty();
}

bool is_accepted(const TrialResult& failed, const std::vector<std::string>& texts) {
  const auto matches = [&](const std::string& said) {
    return std::ranges::any_of(texts, [&](const std::string& text) {
      return sim::without_numbers(said).contains(sim::without_numbers(text));
    });
  };
  const bool hangs = failed.run.violation == kCommandHangs;
  // A remark or a broken expectation is a failure of its own, whatever the program has printed.
  if (failed.faults() == 0 || (failed.run.violation != kCommandFailed && !hangs)) return false;
  bool has_failed_test = false;
  for (const TestResult& test : failed.tests) {
    if (!test.failure) continue;
    has_failed_test = true;
    const bool has_own_message = !hangs || &test != &failed.tests.back();  // serve describes a hang
    if (!matches(test.name) &&
        !(has_own_message && matches(without_mark_of_cut(message_in(*test.failure)))))
      return false;
  }
  if (has_failed_test) return true;
  const TestResult* const cut_off = failed.failed_test();
  return (cut_off != nullptr && matches(cut_off->name)) || matches(message_in(failed.output));
}

Causes::Failure::Failure(const TrialResult& failed)
    : seed(failed.run.seed), symptom(symptom_of(failed)), summary(summary_of(failed)) {
  for (const sim::CallFault& each : failed.scenario.call_faults) {
    // A watch is lost in the same way at its creation and at its events.
    const std::string method = each.aim.method == "WatchEvents" ? "Watch" : each.aim.method;
    calls.insert(each.aim.key.empty() ? method : method + " on " + each.aim.key);
  }
}

std::optional<std::uint64_t> Causes::add(const Failure& failure) {
  for (Cause& each : causes_) {
    const std::set<std::string>& calls = each.smallest.calls;
    if (each.smallest.symptom != failure.symptom || calls.empty() != failure.calls.empty() ||
        !std::ranges::includes(failure.calls, calls))
      continue;
    each.seeds.push_back(failure.seed);
    return each.smallest.seed;
  }
  causes_.push_back({failure, {failure.seed}});
  return std::nullopt;
}

std::string Causes::text() const {
  std::string text;
  for (const auto& [smallest, seeds] : causes_) {
    const std::span listed = std::span(seeds).first(std::min(seeds.size(), kSeedsOfCauseListed));
    text += fmt::format(
        "cause: {}{}{} ({} {}{})\n", smallest.summary,
        smallest.calls.empty() ? "" : "; after a fault at ", fmt::join(smallest.calls, " and "),
        seeds.size() == 1 ? "seed" : "seeds", fmt::join(listed, ", "),
        listed.size() < seeds.size() ? fmt::format(" and {} more", seeds.size() - listed.size())
                                     : "");
  }
  return text;
}

}  // namespace vesper::app
