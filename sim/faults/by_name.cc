// Makes and copies the actions of list.h, and finds them by name.
#include <algorithm>

#include "sim/faults/list.h"

namespace vesper::sim {

namespace {

template <class Variant, class... Each>
std::vector<Variant> one_of_each(std::type_identity<std::variant<Each...>>) {
  return {Each()...};
}

std::vector<Action> make_all() {
  std::vector<Action> all = one_of_each<Action>(std::type_identity<Action::variant>());
  std::erase_if(all,
                [](const Action& each) { return std::holds_alternative<actions::ByClient>(each); });
  using verbs::Verb;
  for (const Verb& verb : one_of_each<Verb>(std::type_identity<Verb::variant>()))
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

VESPER_DEFINE_LARGE_VARIANT(Action);

namespace verbs {
VESPER_DEFINE_LARGE_VARIANT(Verb);
}

}  // namespace vesper::sim
