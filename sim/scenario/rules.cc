#include "sim/scenario/rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "core/base/text.h"
#include "sim/scenario/bounds.h"

namespace vesper::sim {

namespace {

// A crash in the middle of a turn or a disk operation must hit the node that is doing it.
std::optional<RuleProblem> check_place(const Step& step) {
  const auto* crash = std::get_if<actions::Crash>(&step.action);
  const auto strikes = [&](std::string_view name) {
    return crash != nullptr && crash->nodes.size() == 1 && crash->nodes[0].name == name;
  };
  if (step.trigger == Trigger::kOnDisk && (!strikes("writer") || is_mid_turn(step))) {
    return RuleProblem{"on_disk", "is allowed only for do = \"crash\" with node = \"writer\""};
  }
  if (is_mid_turn(step) && (step.trigger != Trigger::kOnMessage || !strikes("sender"))) {
    return RuleProblem{"mid_turn", "needs on_message, and node = \"sender\""};
  }
  return std::nullopt;
}

std::optional<RuleProblem> check_message(const Step& step) {
  if (!decides_on_messages(step.action)) {
    if (step.message.count == 1) return std::nullopt;
    return RuleProblem{"on_message", "count is allowed only for hold, drop, duplicate and delay"};
  }
  if (step.trigger == Trigger::kOnMessage) return std::nullopt;
  return RuleProblem{{}, fmt::format("{} needs on_message", word_of(step.action).name)};
}

bool has_key(const verbs::Keys& keys, const std::string& key) {
  return key >= keys.range_key() && kv::KeyRange{keys.range_key(), keys.range_end()}.reaches(key);
}

// A key below "kCOUNT" that is in the range, if there is one.
std::optional<std::string> crowd_key_in(const verbs::Keys& keys, std::uint64_t count) {
  if (count == 0) return std::nullopt;
  if (has_key(keys, "k0")) return "k0";
  if (!keys.key.starts_with('k')) return std::nullopt;
  const std::uint64_t number = std::strtoull(keys.key.c_str() + 1, nullptr, 10);
  for (const std::uint64_t each : {number, number + 1}) {
    if (each < count && has_key(keys, fmt::format("k{}", each))) return fmt::format("k{}", each);
  }
  return std::nullopt;
}

RuleProblem mixed_use(const std::string& key) {
  return {
      "key",
      fmt::format("a named client writes \"{}\", so each get of it needs the key \"client\"", key)};
}

}  // namespace

void Rules::add(const ClientsSpec& clients) {
  if (!clients.uses_store()) crowd_keys_ = std::max(crowd_keys_, clients.keys.high);
}

std::optional<RuleProblem> Rules::check_lease(std::string_view key,
                                              const std::string& lease) const {
  if (leases_.contains(lease)) return std::nullopt;
  return RuleProblem{key, fmt::format("no earlier step grants the lease \"{}\"", lease)};
}

std::optional<RuleProblem> Rules::check_references(const actions::ByClient& action) const {
  const References needed = action.references();
  for (const std::string& lease : needed.leases) {
    if (auto problem = check_lease("lease", lease)) return problem;
  }
  for (const std::string& name : needed.won) {
    if (candidacies_.contains({action.client, name})) continue;
    return RuleProblem{
        {}, fmt::format("{} has no earlier lock or campaign for \"{}\"", action.client, name)};
  }
  for (const std::string& name : needed.steps) {
    if (calls_.contains(name)) continue;
    if (name.find_first_not_of("0123456789") == std::string::npos)
      return RuleProblem{"revision",
                         fmt::format("\"{0}\" is text: write {0} without quotes", name)};
    return RuleProblem{
        "revision",
        fmt::format("no earlier call with a revision (not a watch) has the name \"{}\"", name)};
  }
  return std::nullopt;
}

std::optional<RuleProblem> Rules::check_client(const Step& step, const actions::ByClient& action) {
  for (const std::string& known : clients_) {
    if (known != action.client && ascii_lower_case(known) == ascii_lower_case(action.client))
      return RuleProblem{"client", fmt::format("an earlier step spells it \"{}\"", known)};
  }
  if (auto problem = check_references(action)) return problem;
  if (action.is<verbs::Local>() && !clients_.contains(action.client))
    return RuleProblem{"client", fmt::format("{} makes no call in an earlier step", action.client)};
  clients_.insert(action.client);
  if (clients_.size() > bounds::kNamedClients)
    return RuleProblem{"client", fmt::format("expected at most {} names", bounds::kNamedClients)};
  if (action.is<verbs::Call>() && !action.is<verbs::Snapshot>()) calls_.insert(step.name);
  if (const auto* grant = std::get_if<verbs::Grant>(&action.verb)) leases_.insert(grant->lease);
  if (const auto* lock = std::get_if<verbs::Lock>(&action.verb))
    candidacies_.emplace(action.client, lock->lock);
  if (const auto* campaign = std::get_if<verbs::Campaign>(&action.verb))
    candidacies_.emplace(action.client, campaign->election);
  for (const verbs::Keys& keys : action.written()) {
    if (const auto key = crowd_key_in(keys, crowd_keys_))
      return RuleProblem{"key", fmt::format("expected another key: [[clients]] use \"{}\"", *key)};
    const auto read = read_plainly_.lower_bound(keys.range_key());
    if (read != read_plainly_.end() && has_key(keys, *read)) return mixed_use(*read);
    written_by_name_.push_back(keys);
  }
  return std::nullopt;
}

std::optional<RuleProblem> Rules::check_plain_get(const std::string& key) {
  if (!read_plainly_.insert(key).second) return std::nullopt;
  for (const verbs::Keys& keys : written_by_name_) {
    if (has_key(keys, key)) return mixed_use(key);
  }
  return std::nullopt;
}

std::optional<RuleProblem> Rules::check(const PresetSpec& preset) {
  if (!preset_nodes_.insert(preset.node).second) {
    return RuleProblem{"node", fmt::format("n{} already has a [[preset]]", preset.node)};
  }
  if (preset.vote && preset.term == 0) {
    return RuleProblem{"vote", "nobody votes in term 0: expected a term of at least 1"};
  }
  const std::vector<std::uint64_t>& terms = preset.entries_terms;
  if (!std::is_sorted(terms.begin(), terms.end()) ||
      (!terms.empty() && (terms.front() == 0 || terms.back() > preset.term))) {
    return RuleProblem{"entries_terms",
                       "expected terms in ascending order, from 1 to the node's own term"};
  }
  for (std::size_t i = 0; i < terms.size(); ++i) {
    const std::uint64_t before = i == 0 ? 0 : terms[i - 1];
    const auto known = preset_entries_.try_emplace({i + 1, terms[i]}, before).first;
    if (known->second != before) {
      return RuleProblem{
          "entries_terms",
          fmt::format("entry {} of term {} follows one of term {} here, but one of term {} in an "
                      "earlier [[preset]]: logs with the same entry must be equal up to it",
                      i + 1, terms[i], before, known->second)};
    }
    // The world writes this value for the entry (sim/world/world_nodes.cc).
    puts_.emplace(fmt::format("preset{}", i + 1), fmt::format("\"t{}\"", terms[i]));
  }
  return std::nullopt;
}

std::optional<RuleProblem> Rules::check(const Step& step) {
  if (auto problem = check_message(step)) return problem;
  if (auto problem = check_place(step)) return problem;
  if (auto problem = sim::check(step.action)) return problem;
  if (const auto* action = std::get_if<actions::ByClient>(&step.action))
    return check_client(step, *action);
  if (const auto* get = std::get_if<actions::Get>(&step.action)) return check_plain_get(get->key);
  const auto* put = std::get_if<actions::Put>(&step.action);
  if (put == nullptr || puts_.emplace(put->key, put->value).second) return std::nullopt;
  return RuleProblem{"value",
                     fmt::format("expected another value: an earlier put gives this one to the "
                                 "key \"{}\", and every put must be unique",
                                 put->key)};
}

std::optional<RuleProblem> Rules::check(const LinkOverride& link, const ClusterSpec& cluster) {
  const std::string_view key = link.ends.both ? "between" : "to";
  if (const auto same = link.ends.check_ends())
    return RuleProblem{key, link.ends.both ? "expected two different ends" : same->what};
  for (const auto& [from, to] : link.directions(cluster)) {
    if (links_.emplace(from, to).second) continue;
    return RuleProblem{key, fmt::format("the link from {} to {} already has a [[link]]",
                                        name_of(from), name_of(to))};
  }
  return std::nullopt;
}

}  // namespace vesper::sim
