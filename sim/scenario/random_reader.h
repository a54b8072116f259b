// The part of the parser for repeated and random steps: the key `do` with its list of actions, the
// keys `every`, `times`, `until` and `round`, and the table [nemesis].
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/scenario/reader.h"

namespace vesper::sim {

// The words of the key `do`, which has one word or a list. Empty: a problem was reported.
std::vector<std::string> action_words(TableReader& step);
// The action with its default values. Nothing: the word is unknown, and a problem was reported.
std::optional<Action> find_step_action(TableReader& step, const std::string& word);

class RepetitionReader {
 public:
  // `scenario` is the one that is being read. It must have its duration before the first step.
  explicit RepetitionReader(const Scenario& scenario) : scenario_(scenario) {}

  // Call it for each step in the order of the file, after the step has its trigger.
  void read(TableReader& reader, Step& step);
  // For each of the `choices` actions of the step that was read last.
  std::optional<RuleProblem> check(const Step& step, std::size_t choices) const;
  void read(TableReader& reader, NemesisSpec& spec);

 private:
  void count_steps(TableReader& reader, std::uint64_t count);

  const Scenario& scenario_;
  std::uint64_t rounds_ = 0;  // of the repetition that the last step belongs to; 0: none
  std::uint64_t unrolled_steps_ = 0;
};

}  // namespace vesper::sim
