#include "apps/vesper-sim/report/hunt_verdict.h"

#include <fmt/format.h>

#include <algorithm>

#include "apps/vesper-sim/report/verdict_lines.h"

namespace vesper::app {

void HuntVerdict::add(const sim::RunResult& result, bool has_passed) {
  // A run that misses the deadline of `progress` ends before its convergence is tested.
  const bool is_only_late =
      result.violation == "progress" && result.marks["checked: convergence"] == 0;
  for (std::size_t i = 0; i < tallies_.size(); ++i) {
    if (sim::kGuarantees[i].is_broken_by(result.violation) && !is_only_late) ++tallies_[i].broken;
    const bool is_skipped = sim::kGuarantees[i].is_skipped_with(result.skipped);
    tallies_[i].is_skipped |= is_skipped;
    const std::uint64_t count =
        has_passed && !is_skipped ? result.marks[sim::kGuarantees[i].tested] : 0;
    tallies_[i].count += count;
    if (count > 0) ++tallies_[i].runs;
  }
  skipped_.insert(result.skipped.begin(), result.skipped.end());
  ++(has_passed ? passed_ : unpassed_);
  if (!has_passed) return;
  if (result.marks["directory restored"] + result.marks["new cluster forced"] > 0) ++with_disaster_;
  if (result.marks["unchecked milliseconds"] > 0) ++partly_unchecked_;
  unchecked_milliseconds_ += result.marks["unchecked milliseconds"];
  if (!result.stuck.empty()) ++without_quorum_;
}

std::string_view HuntVerdict::word_of(Outcome outcome) {
  constexpr std::array<std::string_view, 5> kWords = {"held", "broken", "inconclusive",
                                                      "not tested", "skipped"};
  return kWords[static_cast<std::size_t>(outcome)];
}

bool HuntVerdict::has_evidence() const {
  return passed_ > 0 ||
         std::ranges::any_of(tallies_, [](const Tally& tally) { return tally.broken > 0; });
}

HuntVerdict::Outcome HuntVerdict::outcome_of(const Tally& tally) const {
  if (tally.broken > 0) return Outcome::kBroken;
  if (tally.is_skipped) return Outcome::kSkipped;
  if (passed_ > 0 && tally.count == 0) return Outcome::kNotTested;
  if (unpassed_ > 0) return Outcome::kInconclusive;
  return tally.count == 0 ? Outcome::kNotTested : Outcome::kHeld;
}

std::string HuntVerdict::limits() const {
  std::string text = skipped_line({skipped_.begin(), skipped_.end()});
  const auto add_line = [&](std::uint64_t runs, std::string_view what) {
    if (runs > 0) text += fmt::format("{} of {} seeds {}\n", runs, passed_ + unpassed_, what);
  };
  add_line(unpassed_, "did not pass; the counts are of the others");
  add_line(partly_unchecked_,
           fmt::format("had a timeline that the safety checkers could not follow, for {} ms in all",
                       unchecked_milliseconds_));
  add_line(without_quorum_,
           "were left without a quorum by their faults, and could not test convergence");
  return text;
}

std::string HuntVerdict::text() const {
  if (!has_evidence()) return {};
  constexpr const char* kRow = "{:<22}{:<13}{:>8}{:>12} {}\n";
  std::string text = fmt::format(kRow, "property", "verdict", "seeds", "count", "of");
  for (std::size_t i = 0; i < tallies_.size(); ++i) {
    const Tally& tally = tallies_[i];
    std::string verdict(word_of(outcome_of(tally)));
    if (tally.broken > 0) verdict = fmt::format("broken in {}", tally.broken);
    if (outcome_of(tally) == Outcome::kInconclusive && tally.runs > 0)
      verdict = fmt::format("held in {}", tally.runs);
    text += fmt::format(kRow, sim::kGuarantees[i].name, verdict, tally.runs, tally.count,
                        sim::kGuarantees[i].counted);
  }
  return text + limits();
}

void HuntVerdict::add_to(Junit& junit) const {
  if (!has_evidence()) return;
  for (std::size_t i = 0; i < tallies_.size(); ++i) {
    const Tally& tally = tallies_[i];
    const sim::Guarantee& property = sim::kGuarantees[i];
    const Outcome outcome = outcome_of(tally);
    const std::string evidence = fmt::format("{} {} in {} passed seeds\n{}", tally.count,
                                             property.counted, tally.runs, limits());
    const std::string text = fmt::format("{}: {}", word_of(outcome), evidence);
    if (outcome == Outcome::kBroken) {
      junit.add_failed(
          property.name, 0,
          fmt::format("broken in {} of {} seeds\n{}", tally.broken, passed_ + unpassed_, evidence));
    } else if (outcome == Outcome::kHeld) {
      junit.add_passed(property.name, 0, text);
    } else {
      junit.add_skipped(property.name, text);
    }
  }
}

void HuntVerdict::add_to(JsonObject& json) const {
  json.object("verdict").array("properties");
  for (std::size_t i = 0; i < tallies_.size(); ++i) {
    const Tally& tally = tallies_[i];
    json.object().add("name", sim::kGuarantees[i].name).add("verdict", word_of(outcome_of(tally)));
    json.add("seeds", tally.runs).add("count", tally.count).add("of", sim::kGuarantees[i].counted);
    json.add("broken_in", tally.broken).end();
  }
  json.end().add("not_passed", unpassed_).add("restored_or_forced", with_disaster_);
  json.add("partly_unchecked", partly_unchecked_).add("unchecked_ms", unchecked_milliseconds_);
  json.add("skipped", std::vector(skipped_.begin(), skipped_.end()));
  json.add("without_quorum", without_quorum_).end();
}

}  // namespace vesper::app
