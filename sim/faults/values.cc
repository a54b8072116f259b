#include "sim/faults/values.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"

namespace vesper::sim {

namespace {

constexpr std::array<std::pair<std::string_view, Selector::Kind>, 6> kGroupSelectors = {
    {{"leader", Selector::Kind::kLeader},
     {"all", Selector::Kind::kAll},
     {"up", Selector::Kind::kUp},
     {"down", Selector::Kind::kDown},
     {"followers", Selector::Kind::kFollowers},
     {"rest", Selector::Kind::kRest}}};

}  // namespace

std::optional<Selector::Kind> find_group(std::string_view text) {
  for (const auto& [name, kind] : kGroupSelectors) {
    if (text == name) return kind;
  }
  return std::nullopt;
}

bool is_random_group(std::string_view name) {
  return name == "minority" || name == "majority";
}

bool is_random_word(std::string_view name) {
  return name == "random" || name == "follower[random]" || is_random_group(name);
}

bool is_name(std::string_view text) {
  if (text.empty() || text.size() > 40 || !is_letter(text[0])) return false;
  const auto fits = [](char c) { return is_letter_or_digit(c) || c == '-' || c == '_'; };
  return std::ranges::all_of(text, fits);
}

std::string format_selector(const Selector& selector) {
  switch (selector.kind) {
    case Selector::Kind::kNode:
      return fmt::format("n{}", selector.number);
    case Selector::Kind::kFollower:
      return fmt::format("follower[{}]", selector.number);
    case Selector::Kind::kIn:
      return fmt::format("in[{}]", kTransientNames[selector.number]);
    case Selector::Kind::kName:
    case Selector::Kind::kRegion:
      return selector.name;
    default:
      break;
  }
  for (const auto& [name, kind] : kGroupSelectors) {
    if (selector.kind == kind) return std::string(name);
  }
  VESPER_UNREACHABLE();
}

std::optional<std::size_t> find_word(std::span<const std::string_view> words,
                                     std::string_view word) {
  const auto found = std::find(words.begin(), words.end(), word);
  if (found == words.end()) return std::nullopt;
  return static_cast<std::size_t>(found - words.begin());
}

std::string one_of(std::span<const std::string_view> words) {
  return fmt::format("one of {}", fmt::join(words, ", "));
}

}  // namespace vesper::sim
