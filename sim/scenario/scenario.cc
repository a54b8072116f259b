#include "sim/scenario/scenario.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/base/random.h"
#include "sim/scenario/fields.h"
#include "sim/scenario/random/nemesis.h"
#include "sim/scenario/random/repetition.h"

namespace vesper::sim {

namespace {

template <class Spec>
void draw(std::uint64_t seed, std::string_view table, std::uint64_t place, Spec& spec);

// Replaces each range by a number. The draw depends on the path of the range's key.
class Drawer {
 public:
  Drawer(std::uint64_t seed, std::uint64_t path) : seed_(seed), path_(path) {}

  void field(std::string_view key, Range<std::uint64_t>& range) {
    range = stream(key).between(range.low, range.high);
  }
  void field(std::string_view key, Range<Duration>& range) {
    range = stream(key).between(range.low, range.high);
  }
  // An unsigned number with a unit, such as Rate.
  template <class Amount>
  void field(std::string_view key, Range<Amount>& range) {
    const auto [low] = range.low;
    const auto [high] = range.high;
    range = Amount{stream(key).between(low, high)};
  }
  void field(std::string_view key, Range<Drift>& range) {
    const auto width = static_cast<std::uint64_t>(range.high.ppm - range.low.ppm);
    const auto above = static_cast<std::int64_t>(stream(key).between(0, width));
    range = Drift{range.low.ppm + above};
  }
  void field(std::string_view key, DelaySpec& delay) { draw(seed_, key, path_, delay); }
  void field(std::string_view key, BurstSpec& burst) { draw(seed_, key, path_, burst); }
  template <class T>
  void field(std::string_view key, std::optional<T>& value) {
    if (value) field(key, *value);
  }
  template <class T>
  void field(std::string_view /*key*/, T& /*not a range*/) {}
  void needs(std::string_view key, auto& member) { field(key, member); }
  void may(std::string_view key, auto& member) { field(key, member); }

 private:
  RandomStream stream(std::string_view key) const {
    return {Random(seed_),
            {.purpose = Purpose::kScenario, .a = hash64(as_bytes(key), path_), .b = 0}};
  }

  std::uint64_t seed_;
  std::uint64_t path_;
};

template <class Spec>
void draw(std::uint64_t seed, std::string_view table, std::uint64_t place, Spec& spec) {
  Drawer drawer(seed, hash64(as_bytes(table), place));
  visit_fields(drawer, spec);
}

// A value that an override did not change becomes the drawn default.
template <class Spec>
void inherit(Spec& own, const Spec& undrawn, const Spec& drawn, auto... members) {
  ((own.*members = own.*members == undrawn.*members ? drawn.*members : own.*members), ...);
}

void draw_links(std::uint64_t seed, Scenario& scenario) {
  const LinkSpec undrawn = scenario.network;
  draw(seed, "network", 0, scenario.network);
  for (LinkOverride& link : scenario.links) {
    inherit(link.link, undrawn, scenario.network, &LinkSpec::delay, &LinkSpec::drop,
            &LinkSpec::drop_above, &LinkSpec::drop_bulk, &LinkSpec::duplicate, &LinkSpec::burst,
            &LinkSpec::corrupt, &LinkSpec::replay, &LinkSpec::replay_age, &LinkSpec::bandwidth,
            &LinkSpec::queue);
    const std::set<LinkEnds> directions = link.directions(scenario.cluster);
    const auto [from, to] = directions.empty() ? LinkEnds() : *directions.begin();
    draw(seed, "link", (from.value() * 1000) + to.value(), link.link);
  }
}

template <class Spec>
void draw_per_node(std::uint64_t seed, const std::string& table, Spec& all,
                   std::map<std::uint32_t, Spec>& own, auto... members) {
  const Spec undrawn = all;
  draw(seed, table, 0, all);
  for (auto& [node, spec] : own) {
    inherit(spec, undrawn, all, members...);
    draw(seed, table + ".node", node, spec);
  }
}

}  // namespace

std::set<LinkEnds> LinkOverride::directions(const ClusterSpec& cluster) const {
  using enum Selector::Kind;
  const auto names = [&](const std::vector<Selector>& end, std::uint32_t id) {
    return std::ranges::any_of(end, [&](const Selector& each) {
      if (each.kind == kRegion) return each.name == region_at(cluster.regions, MachineId(id));
      return each.kind == kNode && each.number == id;
    });
  };
  const auto selects = [&](const std::vector<Selector>& end, const std::vector<Selector>& other,
                           std::uint32_t id) {
    return names(end, id) || std::ranges::contains(end, kAll, &Selector::kind) ||
           (std::ranges::contains(end, kRest, &Selector::kind) && !names(other, id));
  };
  std::set<LinkEnds> found;
  const std::uint64_t machines = cluster.nodes.high + cluster.spares.high;
  for (std::uint32_t a = 0; a < machines; ++a) {
    if (!selects(ends.from, ends.to, a)) continue;
    for (std::uint32_t b = 0; b < machines; ++b) {
      if (a == b || !selects(ends.to, ends.from, b)) continue;
      found.emplace(a, b);
      if (ends.both) found.emplace(b, a);
    }
  }
  return found;
}

std::vector<ConditionValue> condition_values(const Scenario& scenario, Condition::Filter which) {
  std::vector<ConditionValue> all;
  const auto add = [&](const Condition& condition) {
    for (const ConditionValue& value : (condition.*which)()) all.push_back(value);
  };
  for (const Step& step : scenario.steps) add(step.when);
  for (const Expectation& expect : scenario.expectations) add(expect.that);
  if (scenario.at_end.that) add(*scenario.at_end.that);
  return all;
}

bool has_disaster(const Scenario& scenario) {
  const bool has_own_calls = has_step<actions::ByClient>(scenario) ||
                             (scenario.service && scenario.service->has_clients());
  return std::ranges::any_of(scenario.steps, is_disaster, &Step::action) ||
         (has_own_calls && std::ranges::count(scenario.call_faults, CallFault::Kind::kRestore,
                                              &CallFault::kind) > 0);
}

Scenario drawn(Scenario scenario, std::uint64_t seed, ScenarioUse use) {
  scenario.seed = seed;
  draw(seed, "cluster", 0, scenario.cluster);
  // Overlapping ranges could give timeouts that Raft rejects.
  ClusterSpec& cluster = scenario.cluster;
  const Duration tick = Duration::milliseconds(1);
  cluster.election_timeout_min =
      std::max(cluster.election_timeout_min.value(), cluster.heartbeat_interval.value() + tick);
  cluster.election_timeout_max =
      std::max(cluster.election_timeout_max.value(), cluster.election_timeout_min.value() + tick);
  draw_links(seed, scenario);
  draw_per_node(seed, "disk", scenario.disk, scenario.disks, &DiskSpec::sync, &DiskSpec::spikes,
                &DiskSpec::spike, &DiskSpec::size, &DiskSpec::throughput);
  draw_per_node(seed, "cpu", scenario.cpu, scenario.cpus, &CpuSpec::per_input, &CpuSpec::per_kib,
                &CpuSpec::per_key);
  // Every node draws its own clock, even if all have the same range.
  for (std::uint32_t node = 0; node < cluster.machines(); ++node) {
    ClockSpec clock = own_or(scenario.clocks, node, scenario.clock);
    draw(seed, "clock", node, clock);
    if (!(clock == scenario.clock)) scenario.clocks[node] = clock;
  }
  if (!scenario.clock.drift_ppm.is_drawn() || !scenario.clock.offset.is_drawn()) {
    scenario.clock = ClockSpec();
  }
  for (std::size_t i = 0; i < scenario.clients.size(); ++i) {
    draw(seed, "clients", i, scenario.clients[i]);
  }
  if (scenario.service) draw(seed, "service", 0, *scenario.service);
  unroll_steps(scenario, use);
  const std::vector<std::uint64_t> places = places_for_draws(scenario.steps);
  choose_in_steps(scenario, places, use);
  for (std::size_t i = 0; i < scenario.steps.size(); ++i) {
    Drawer drawer(seed, hash64(as_bytes("step"), places[i]));
    std::visit([&](auto& action) { action.keys(drawer); }, scenario.steps[i].action);
    drawer.field("for", scenario.steps[i].lasts);
    Drawer(seed, hash64(as_bytes("step.time"), places[i])).field("time", scenario.steps[i].time);
  }
  draw_nemesis(scenario, use);
  return scenario;
}

Step::Step() : action(actions::Note()) {}
Step::Step(const Step&) = default;
Step::Step(Step&&) noexcept = default;
Step& Step::operator=(const Step&) = default;
Step& Step::operator=(Step&&) noexcept = default;
Step::~Step() = default;
bool Step::operator==(const Step&) const = default;

}  // namespace vesper::sim
