#include "sim/check/coverage/coverage.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <span>
#include <vector>

#include "core/base/json_object.h"
#include "sim/check/coverage/inputs.h"

namespace vesper::sim {

void Coverage::add(const Marks& run, Duration length) {
  ++runs_;
  milliseconds_ += static_cast<std::uint64_t>(length.nanoseconds() / 1'000'000);
  for (std::size_t i = 0; i < kMarks; ++i) {
    if (run.times()[i] > 0) ++reached_[i];
  }
  total_.add(run);
  features_.add(run);
}

std::vector<std::string> Coverage::untried_pairs() const {
  std::vector<std::string> untried;
  std::size_t place = kMarks;
  for (const std::string_view state : kTransientNames) {
    std::vector<std::string_view> faults;
    for (const std::string_view fault : kStrikeNames) {
      if (total_.times()[place++] == 0) faults.push_back(fault);
    }
    if (faults.size() == std::size(kStrikeNames)) faults = {"any fault"};
    if (!faults.empty())
      untried.push_back(fmt::format("{} in[{}]", fmt::join(faults, " or "), state));
  }
  return untried;
}

std::string Coverage::times_in_force(const char* form) const {
  const auto times = std::span(total_.times()).subspan(kMarks + kPairs, std::size(kRuleNames));
  std::vector<std::string> shares;
  for (std::size_t i = 0; i < times.size(); ++i)
    shares.push_back(fmt::format(fmt::runtime(form), kRuleNames[i],
                                 times[i] * 100 / std::max<std::uint64_t>(milliseconds_, 1)));
  return fmt::format("{}", fmt::join(shares, ", "));
}

std::string Coverage::report(Unreached unreached) const {
  std::string text =
      fmt::format("{:<36}{:>8}{:>9}{:>12}\n", "what happened", "seeds", "share", "times");
  std::vector<std::string> never;
  for (std::size_t i = 0; i < kMarks; ++i) {
    if (reached_[i] == 0) {
      never.emplace_back(kMarkRows[i].name);
      continue;
    }
    // In tenths of a percent, rounded down, so that 100.0 % means every run.
    const std::uint64_t share = reached_[i] * 1000 / runs_;
    text += fmt::format("{:<36}{:>8}{:>5}.{} %{:>12}\n", kMarkRows[i].name, reached_[i], share / 10,
                        share % 10, total_.times()[i]);
  }
  for (std::string& each : untried_pairs()) never.push_back(std::move(each));
  for (std::string& each : features_.never_met()) never.push_back(std::move(each));
  for (std::string& each : unused_inputs(total_)) never.push_back(std::move(each));
  text += "share of the time in force: " + times_in_force("{} {} %") + '\n';
  if (unreached == Unreached::kCounted)
    return text + fmt::format("never happened: {} others, which --json lists\n", never.size());
  return text + fmt::format("never happened: {}\n",
                            never.empty() ? "none" : fmt::format("{}", fmt::join(never, ", ")));
}

std::string Coverage::json() const {
  JsonObject json({.is_spaced = true});
  json.add("runs", runs_).object("reached");
  std::vector<std::string_view> never;
  for (std::size_t i = 0; i < kMarks; ++i) {
    if (reached_[i] == 0) {
      never.emplace_back(kMarkRows[i].name);
    } else {
      json.object(kMarkRows[i].name).add("runs", reached_[i]).add("times", total_.times()[i]).end();
    }
  }
  json.end().add("never_reached", never).add("untried_pairs", untried_pairs());
  json.add("unused_inputs", unused_inputs(total_)).add("never_met", features_.never_met());
  return json.add("percent_in_force", RawJson{'{' + times_in_force(R"("{}": {})") + '}'}).finish();
}

}  // namespace vesper::sim
