// Groups the failed runs of `vesper-sim serve --keep-going` by their probable cause. Two runs have
// the same cause if they fail in the same way, after faults at the same kinds of calls.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "apps/vesper-sim/serve/trial.h"

namespace vesper::app {

// What a failure looks like, without the numbers and ids that differ from run to run.
std::string symptom_of(const TrialResult& failed);

// Whether a text of --accept has a word without digits. Any other text would match every failure.
bool can_be_accepted(const std::string& text);
// Whether the command has failed or hung after a fault, and each of its failed tests has a text of
// --accept in its name or message. Without such tests, the text must be in the message that ends
// the command's output. The words of serve itself never match.
bool is_accepted(const TrialResult& failed, const std::vector<std::string>& texts);

class Causes {
 public:
  struct Failure {
    explicit Failure(const TrialResult& failed);

    std::uint64_t seed;
    std::string symptom;
    std::string summary;          // the symptom, for people
    std::set<std::string> calls;  // the methods and keys that its faults have struck
  };

  // Returns the first seed with the same cause, if there is an earlier one. Add shrunk failures
  // first, because a failure that still has needless faults joins the group of a smaller one.
  std::optional<std::uint64_t> add(const Failure& failure);
  // One line for each cause, with its seeds.
  std::string text() const;

 private:
  struct Cause {
    Failure smallest;
    std::vector<std::uint64_t> seeds;
  };

  std::vector<Cause> causes_;
};

}  // namespace vesper::app
