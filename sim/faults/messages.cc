#include "sim/faults/messages.h"

namespace vesper::sim::actions {

std::optional<RuleProblem> Release::check() const {
  if (!nth || !reverse) return std::nullopt;
  return RuleProblem{"reverse", "cannot be used together with nth"};
}

bool Release::run(Stage& stage) const {
  stage.world.release_held({.nth = nth, .is_reverse = reverse});
  return true;
}

std::optional<RuleProblem> Replay::check() const {
  if (type.empty() || find_word(kMessageTypes, type)) return check_ends();
  return RuleProblem{"type", "expected " + one_of(kMessageTypes)};
}

}  // namespace vesper::sim::actions
