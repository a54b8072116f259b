// Finds the actions of list.h by name.
#include <algorithm>

#include "sim/faults/list.h"

namespace vesper::sim {

namespace {

template <class... Each>
std::vector<std::variant<Each...>> one_of_each(std::type_identity<std::variant<Each...>>) {
  return {Each()...};
}

std::vector<Action> make_all() {
  std::vector<Action> all = one_of_each(std::type_identity<Action>());
  std::erase_if(all,
                [](const Action& each) { return std::holds_alternative<actions::ByClient>(each); });
  for (const verbs::Verb& verb : one_of_each(std::type_identity<verbs::Verb>()))
    all.emplace_back(actions::ByClient{verb});
  return all;
}

}  // namespace

const std::vector<Action>& all_actions() {
  static const std::vector<Action> kAll = make_all();
  return kAll;
}

std::optional<Action> find_action(std::string_view name) {
  const std::vector<Action>& all = all_actions();
  const auto found = std::find_if(all.begin(), all.end(),
                                  [&](const Action& each) { return word_of(each).name == name; });
  return found == all.end() ? std::nullopt : std::optional(*found);
}

std::optional<Action> find_client_action(std::string_view name) {
  for (const Action& each : all_actions()) {
    if (std::holds_alternative<actions::ByClient>(each) && word_of(each).name == name) return each;
  }
  return std::nullopt;
}

}  // namespace vesper::sim
