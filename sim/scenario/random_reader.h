// The part of the parser for repeated and random steps: the key `do` with its list of actions, the
// keys `every`, `times`, `until` and `round`, and the table [nemesis].
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/scenario/reader.h"

namespace vesper::sim {

// Reads the key `do`, which has one word or a list. If there is no word, reports a problem.
std::vector<std::string> action_words(TableReader& step);
// Returns the action with its default values. For an unknown word, reports a problem instead.
std::optional<Action> find_step_action(TableReader& step, const std::string& word);

class RepetitionReader {
 public:
  // `scenario` is the scenario being parsed. Its duration must be set before the first step is
  // read.
  explicit RepetitionReader(const Scenario& scenario) : scenario_(scenario) {}

  // Call for each step in the order of the file, after the step's trigger has been read.
  void read(TableReader& reader, Step& step);
  // Call for each alternative action of the step that was read last. `choices` is the number of
  // alternatives.
  std::optional<RuleProblem> check(const Step& step, std::size_t choices) const;
  void read(TableReader& reader, NemesisSpec& spec);

 private:
  void count_steps(TableReader& reader, std::uint64_t count);

  const Scenario& scenario_;
  // The expected number of times that the step which was read last runs; 0 if it is not repeated.
  std::uint64_t rounds_ = 0;
  std::uint64_t unrolled_steps_ = 0;
};

}  // namespace vesper::sim
