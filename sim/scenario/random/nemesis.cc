#include "sim/scenario/random/nemesis.h"

#include <algorithm>
#include <map>

#include "sim/faults/quorum_guard.h"
#include "sim/scenario/random/hunt_episodes.h"
#include "sim/scenario/random/node_words.h"
#include "sim/scenario/random/repetition.h"

namespace vesper::sim {

namespace {

bool has_word(const std::vector<std::string>& words, std::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

// Adds a partition with one of the named shapes. The partitions of a hunt have random groups
// instead.
void partition_in_shape(StepChain& chain, const Selector& who) {
  using enum PartitionShape;
  auto& partition = chain.on<actions::Partition>(who);
  partition.shapes = {kIsolated, kMinority, kBridge, kRing, kOneWay};
  NodeDrawer(chain.scenario, ScenarioUse::kRun).draw(chain, chain.scenario.steps.back(), {});
  chain.lasts(chain.some_time() * 2);
}

constexpr hunt::FaultKind kShapedPartition[] = {{"partition", partition_in_shape, 8}};

// The names of the hunt's faults whose action has this trait. A seed chooses a kind by its place in
// this list, so another order of the groups would change every run with [nemesis].
std::vector<std::string> kinds_with(InNemesis trait) {
  std::vector<std::string> kinds;
  for (const auto group :
       {hunt::process_faults(), std::span<const hunt::FaultKind>(kShapedPartition),
        hunt::link_faults(), hunt::fault_sequences(), hunt::disk_faults(), hunt::operations()}) {
    for (const hunt::FaultKind& each : group) {
      if (traits_of(find_action(each.word).value()).in_nemesis == trait &&
          !has_word(kinds, each.word))
        kinds.emplace_back(each.word);
    }
  }
  return kinds;
}

std::vector<hunt::FaultKind> faults_of_kind(std::string_view word) {
  std::vector<hunt::FaultKind> faults = hunt::all_faults();
  faults.push_back(kShapedPartition[0]);
  std::erase_if(faults, [&](const hunt::FaultKind& each) { return each.word != word; });
  return faults;
}

// Some fault sequences (hunt_sequences.cc) put and get the key k0. Under [nemesis], such a step is
// allowed only if the scenario's [[clients]] use that key anyway.
bool shares_key_with_clients(const Scenario& scenario, const Action& action) {
  const auto* put = std::get_if<actions::Put>(&action);
  const auto* get = std::get_if<actions::Get>(&action);
  const auto is_plain = [](const ClientsSpec& group) { return !group.uses_store(); };
  return ((put != nullptr && put->key == "k0") || (get != nullptr && get->key == "k0")) &&
         std::ranges::any_of(scenario.clients, is_plain);
}

std::function<bool(const Step&)> permits_only(std::vector<std::string> kinds,
                                              const Scenario& scenario) {
  const auto needs_crash = [&](const hunt::FaultKind& each) {
    return each.needs_crash && has_word(kinds, each.word);
  };
  if (std::ranges::any_of(hunt::all_faults(), needs_crash)) kinds.emplace_back("crash");
  return [kinds = std::move(kinds), &scenario](const Step& step) {
    if (makes_calls(step.action)) return shares_key_with_clients(scenario, step.action);
    return !is_fault(step.action) || has_word(kinds, word_of(step.action).name);
  };
}

// An episode names its nodes by the numbers of the initial members. In a cluster whose members can
// change, this replaces each such number by a name, which new steps at the episode's beginning give
// to different members of that moment. An episode with a step `members` keeps its numbers.
void aim_at_members(StepChain& chain, const NodeDrawer& drawer, std::size_t first) {
  std::vector<Step>& steps = chain.scenario.steps;
  const std::span<Step> episode = std::span(steps).subspan(first);
  if (std::ranges::any_of(episode, [](const Step& step) {
        return std::holds_alternative<actions::Members>(step.action);
      }))
    return;
  std::map<std::uint32_t, Selector> names;
  for (Step& step : episode) {
    visit_node_lists(step, [&](std::vector<Selector>& list) {
      for (Selector& each : list) {
        if (each.kind != Selector::Kind::kNode || each.number >= chain.nodes) continue;
        each = names[each.number] = named(fmt::format("x{}-{}", first, each.number));
      }
    });
  }
  std::vector<Step> namers;
  std::vector<Selector> nodes{named("random")};  // the names after this word are avoided by it
  for (const auto& [number, name] : names) {
    Step& step = namers.emplace_back();
    step.trigger = Trigger::kAfter;
    step.optional = true;
    step.action = actions::Note{{.nodes = nodes, .as = name.name}};
    drawer.draw(chain, step, {});
    nodes.push_back(name);
  }
  steps.insert(steps.begin() + static_cast<std::ptrdiff_t>(first) + 1, namers.begin(),
               namers.end());
}

// Copies the line, `name` and `keep_quorum` of [nemesis] to the new steps, which begin at `first`.
void label_faults(Scenario& scenario, std::size_t first, const NemesisSpec& spec) {
  std::uint64_t round = last_round(scenario.steps);
  bool has_fault = false;
  for (Step& step : std::span(scenario.steps).subspan(first)) {
    step.line = spec.line;
    if (!is_fault(step.action)) continue;
    has_fault = true;
    step.keep_quorum = spec.keep_quorum;
    step.name = spec.name;
    if (!spec.name.empty()) step.round = ++round;
  }
  if (has_fault || spec.name.empty()) return;
  // No fault was drawn. Expectations may refer to the name, so give it to the first new step.
  scenario.steps[first].name = spec.name;
  scenario.steps[first].round = ++round;
}

}  // namespace

std::vector<std::string> usual_nemesis_kinds() {
  return kinds_with(InNemesis::kByDefault);
}

std::vector<std::string> nemesis_kinds() {
  std::vector<std::string> kinds = usual_nemesis_kinds();
  std::vector<std::string> rare = kinds_with(InNemesis::kOnRequest);
  std::ranges::sort(rare);
  kinds.insert(kinds.end(), rare.begin(), rare.end());
  return kinds;
}

void draw_nemesis(Scenario& scenario, ScenarioUse use, bool (*is_possible)(const Step&)) {
  if (!scenario.nemesis) return;
  const NemesisSpec spec = *std::exchange(scenario.nemesis, std::nullopt);
  std::vector<std::string> kinds = spec.kinds.value_or(usual_nemesis_kinds());
  std::erase_if(kinds, [&](const std::string& kind) {
    return spec.keep_quorum && touches_everything(*find_action(kind));
  });
  const Duration until = spec.until.value_or(scenario.duration);
  const std::size_t first = scenario.steps.size();

  StepChain chain(choices_for(scenario.seed, "nemesis", 0), scenario);
  chain.permits = [is_possible, is_of_kinds = permits_only(kinds, scenario)](const Step& step) {
    return is_of_kinds(step) && (is_possible == nullptr || is_possible(step));
  };
  chain.length = spec.lasts;
  const NodeDrawer drawer(scenario, use);
  for (Duration at = spec.from; at < until; at = at + draw_interval(chain, spec.every)) {
    const std::size_t episode = scenario.steps.size();
    chain.begin(at);
    hunt::draw_episode(chain, faults_of_kind(kinds[chain.below(kinds.size())]), false);
    if (drawer.follows_members()) aim_at_members(chain, drawer, episode);
  }
  add_step<actions::Calm>(scenario, Trigger::kAt, until);
  scenario.steps.back().name = spec.end_name;
  // Without an end of its own, the nemesis lasts for as long as a served program runs.
  scenario.steps.back().optional = use == ScenarioUse::kServe && !spec.until;
  label_faults(scenario, first, spec);
}

}  // namespace vesper::sim
