#include "sim/planner/planner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/check.h"

namespace vesper::sim {

namespace {

// Bounds the memory: a program whose keys never repeat could offer new sites without end.
constexpr std::size_t kPairsMax = 200'000;
constexpr std::size_t kUntriedNamed = 3;

}  // namespace

Planner::PartState& Planner::state_of(Part part) {
  if (part >= parts_.size()) parts_.resize(part + 1);
  return parts_[part];
}

void Planner::name_part(Part part, std::string name) {
  state_of(part).name = std::move(name);
}

bool Planner::offer(Part part, const Group& group, std::uint64_t site, std::size_t place,
                    const std::function<std::string()>& label) {
  GroupState& state = state_of(part).groups.try_emplace(group.id, GroupState{group}).first->second;
  auto known = state.pair_of_site.find(site);
  if (known == state.pair_of_site.end()) {
    if (pairs_.size() == kPairsMax) return false;
    known = state.pair_of_site.emplace(site, pairs_.size()).first;
    state.pairs.push_back(pairs_.size());
    pairs_.push_back({label()});
  }
  std::vector<std::size_t>& places = pairs_[known->second].places;
  if (places.size() == limits_.places) return false;
  places.push_back(place);
  return true;
}

std::optional<std::size_t> Planner::find(Part part, std::uint64_t group, std::uint64_t site) const {
  if (part >= parts_.size() || !parts_[part].groups.contains(group)) return std::nullopt;
  const auto& sites = parts_[part].groups.at(group).pair_of_site;
  const auto found = sites.find(site);
  return found == sites.end() ? std::nullopt : std::optional(found->second);
}

bool Planner::is_due(const GroupState& state, const Pair& pair) const {
  if (limits_.tries_once && pair.is_tried) return false;
  const std::size_t least = state.group.is_recovery ? limits_.recovery_attempts : limits_.attempts;
  return pair.attempts < std::max(pair.places.size(), least);
}

bool Planner::has_due_pair(const GroupState& state) const {
  return std::ranges::any_of(state.pairs,
                             [&](std::size_t pair) { return is_due(state, pairs_[pair]); });
}

std::vector<Planner::Pick> Planner::next(Part part, const std::function<bool(const Pick&)>& joins) {
  GroupState* chosen = nullptr;
  for (auto& [id, state] : state_of(part).groups) {
    if ((chosen == nullptr || state.turn() < chosen->turn()) && has_due_pair(state))
      chosen = &state;
  }
  if (chosen == nullptr) return {};
  ++chosen->runs;
  // Within the group, pick only the due pairs that have had the fewest attempts.
  std::size_t fewest = SIZE_MAX;
  for (const std::size_t pair : chosen->pairs) {
    if (is_due(*chosen, pairs_[pair])) fewest = std::min(fewest, pairs_[pair].attempts);
  }
  std::vector<Pick> picks;
  for (const std::size_t number : chosen->pairs) {
    Pair& pair = pairs_[number];
    if (pair.attempts != fewest || !is_due(*chosen, pair)) continue;
    const std::size_t place = (limits_.first_place + pair.all_attempts) % pair.places.size();
    const Pick pick{number, pair.places[place]};
    if (joins ? !joins(pick) : !picks.empty()) continue;
    picks.push_back(pick);
    ++pair.attempts;
    ++pair.all_attempts;
  }
  VESPER_CHECK(!picks.empty());
  return picks;
}

void Planner::confirm(std::size_t pair) {
  VESPER_CHECK(pairs_.at(pair).all_attempts > 0);
  pairs_[pair].is_tried = true;
}

void Planner::restore(std::size_t pair, std::size_t attempts, bool is_tried) {
  Pair& known = pairs_.at(pair);
  known.attempts = known.all_attempts = attempts;
  known.is_tried = is_tried;
}

void Planner::begin_again() {
  for (Pair& pair : pairs_) pair.attempts = 0;
  for (PartState& part : parts_) {
    for (auto& [id, state] : part.groups) state.runs = 0;
  }
}

Planner::Coverage Planner::coverage() const {
  Coverage all{.pairs = pairs_.size(), .is_exhausted = true};
  // The label of each group's first untried pair, in the order in which the groups would run.
  std::multimap<std::uint64_t, std::string_view> untried;
  const auto is_tried = [this](std::size_t pair) { return pairs_[pair].is_tried; };
  for (const PartState& part : parts_) {
    PartCoverage own{part.name};
    for (const auto& [id, state] : part.groups) {
      if (state.group.is_recovery) all.recovery_pairs += state.pairs.size();
      all.is_exhausted = all.is_exhausted && !has_due_pair(state);
      const auto is_attempted = [this](std::size_t pair) { return pairs_[pair].all_attempts > 0; };
      all.has_unused_fault |= !state.group.is_recovery && !state.pairs.empty() &&
                              std::ranges::none_of(state.pairs, is_attempted);
      own.pairs += state.pairs.size();
      own.tried += static_cast<std::size_t>(std::ranges::count_if(state.pairs, is_tried));
      if (const auto first = std::ranges::find_if_not(state.pairs, is_tried);
          first != state.pairs.end())
        untried.emplace(state.turn(), pairs_[*first].label);
    }
    all.tried += own.tried;
    if (own.pairs > 0) all.parts.push_back(std::move(own));
  }
  for (const auto& [turn, label] : untried) {
    if (all.next_untried.size() < kUntriedNamed) all.next_untried.emplace_back(label);
  }
  return all;
}

std::string Planner::Coverage::total() const {
  return fmt::format(
      "tried: {} of {} pairs of a call and a fault, and {} are left; {} of the pairs are in "
      "recovery code\n",
      tried, pairs, pairs - tried, recovery_pairs);
}

std::string Planner::Coverage::text(std::string_view advice) const {
  std::string text = total();
  for (std::size_t i = 0; parts.size() > 1 && i < parts.size(); ++i)
    text += fmt::format("  {} of {} in {}\n", parts[i].tried, parts[i].pairs, parts[i].name);
  if (tried == pairs) return text;
  std::vector<std::string> labels = next_untried;
  if (const std::size_t more = pairs - tried - labels.size(); more > 0)
    labels.push_back(fmt::format("and {} more", more));
  return text + fmt::format("not tried: {}. {}\n", fmt::join(labels, "; "),
                            is_exhausted
                                ? "Their calls did not come again, or the fault had no effect there"
                                : advice);
}

}  // namespace vesper::sim
