#include "apps/vesper-sim/real/limits.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <toml++/toml.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <span>
#include <utility>

#include "net/json/json.h"
#include "sim/scenario/random/nemesis.h"
#include "sim/scenario/random/node_words.h"
#include "sim/scenario/rewriter.h"

namespace vesper::app::real {

namespace {

using Words = std::span<const std::string_view>;
using sim::RuleProblem;

// Each pair of nodes takes eight sockets in the proxy, and each client may take one for each node.
constexpr std::uint64_t kNodesMost = 9;
constexpr std::uint64_t kClientsMost = 1000;
constexpr std::uint64_t kLeaseDriftMost = 500'000;
// Until then, simulated nodes may still be forming their cluster.
constexpr Duration kBootstrapTime = Duration::milliseconds(100);
constexpr std::size_t kRefusalsShown = 10;

// Whatever these lists lack is refused, so a new word of the language is refused too.
constexpr std::string_view kTables[] = {"version",  "name",           "description", "seed",
                                        "duration", "seed_dependent", "written_by",  "cluster",
                                        "network",  "link",           "step",        "clients",
                                        "nemesis",  "expect",         "final"};
constexpr std::string_view kClusterKeys[] = {"nodes",
                                             "regions",
                                             "election_timeout_min",
                                             "election_timeout_max",
                                             "heartbeat_interval",
                                             "request_timeout",
                                             "call_timeout",
                                             "check_interval",
                                             "snapshot_entries",
                                             "trailing_entries",
                                             "lease_reads",
                                             "lease_drift_ppm",
                                             "preformed"};
constexpr std::string_view kLinkKeys[] = {"delay", "between", "from", "to"};
constexpr std::string_view kClientKeys[] = {
    "count",   "keys",           "rate",          "put",          "value_bytes",
    "timeout", "stray",          "delay",         "region",       "sessions",
    "twice",   "follower_reads", "lose_requests", "lose_answers", "only"};
constexpr std::string_view kFinalKeys[] = {"that", "value", "progress"};
constexpr std::string_view kFaults[] = {
    "crash", "stop", "rolling-restart", "pause", "transfer", "partition", "cut",
    "clog",  "link", "network"};
constexpr std::string_view kOtherActions[] = {"wipe", "unplug", "restart", "resume",
                                              "heal", "mend",   "unclog",  "calm",
                                              "put",  "get",    "clients", "note"};
constexpr std::string_view kQuantities[] = {
    "up",        "role",        "term",    "vote",      "leader",   "commit",
    "applied",   "last",        "durable", "base",      "snapshot", "restored",
    "keys",      "sessions",    "hash",    "voting",    "leased",   "relayed",
    "checks",    "differences", "leaders", "running",   "faults",   "operations",
    "successes", "redirects",   "unknown", "transfers", "retries",  "follower_reads"};

bool has(Words words, std::string_view word) {
  return std::ranges::contains(words, word);
}

// Finds a key besides `delay` that a step gives to links.
struct OtherLinkKey {
  static std::string_view in(sim::actions::LinkChanges changes) {
    OtherLinkKey visitor;
    changes.keys(visitor);
    return visitor.found;
  }
  void may(std::string_view key, const auto& value) {
    if (value && key != "delay") found = key;
  }
  std::string_view found;
};

constexpr const char* kSeesNoStates = "cannot see when a node is in such a state";

std::optional<std::string> why_not_judged(const sim::Condition& condition) {
  for (const sim::ConditionValue& value : condition.all_values()) {
    const std::string_view name = value.field     ? value.field->name
                                  : value.counter ? value.counter->name
                                                  : "";
    if (!name.empty() && !value.is_time && !has(kQuantities, name))
      return fmt::format("cannot measure {:?}, only keys, latency, outage, {}", name,
                         fmt::join(kQuantities, ", "));
    if (value.stored == sim::Stored::kLease) return "has no leases";
    if (value.node.kind == sim::Selector::Kind::kIn) return kSeesNoStates;
  }
  return std::nullopt;
}

std::optional<RuleProblem> problem_of(const sim::Action& action) {
  using namespace sim::actions;
  const std::string_view word = word_of(action).name;
  if (std::holds_alternative<ByClient>(action))
    return RuleProblem{"client", "has no named clients. Use put and get without `client`"};
  if (!has(kFaults, word) && !has(kOtherActions, word)) {
    return RuleProblem{"do", fmt::format("cannot do {:?}, only {}, {}", word,
                                         fmt::join(kFaults, ", "), fmt::join(kOtherActions, ", "))};
  }
  if (const auto* crash = std::get_if<Crash>(&action);
      crash != nullptr && crash->on_crash.value_or(sim::CrashLoss::kKeep) != sim::CrashLoss::kKeep)
    return RuleProblem{"on_crash", "kills a process, which loses nothing that the kernel has"};
  if (const auto* wipe = std::get_if<Wipe>(&action); wipe != nullptr && wipe->keeps_folders)
    return RuleProblem{"keeps_folders", "has no named nodes"};
  if (const auto* put = std::get_if<Put>(&action)) {
    net::JsonReader reader(put->value);
    if (put->sparse || !reader.skip_value() || !reader.end())
      return RuleProblem{put->sparse ? "sparse" : "value", "can only put valid JSON"};
  }
  const LinkChanges* changes = std::get_if<Link>(&action);
  if (changes == nullptr) changes = std::get_if<Network>(&action);
  if (changes != nullptr && *changes != LinkChanges{.delay = changes->delay})
    return RuleProblem{OtherLinkKey::in(*changes),
                       "can change only `delay`, because nodes use TCP. Use `cut` for a loss"};
  return std::nullopt;
}

std::optional<RuleProblem> problem_of(sim::Step step) {
  if (step.trigger == sim::Trigger::kOnMessage)
    return RuleProblem{"on_message", "does not see single messages. Use at, after or when"};
  if (step.trigger == sim::Trigger::kOnDisk)
    return RuleProblem{"on_disk", "does not see disk operations. Use at, after or when"};
  if (auto why = why_not_judged(step.when)) return RuleProblem{"when", std::move(*why)};
  if (auto problem = problem_of(step.action)) return problem;
  for (const sim::Action& each : step.alternatives) {
    if (auto problem = problem_of(each)) return problem;
  }
  bool needs_state = false;
  const auto look = [&](const std::vector<sim::Selector>& nodes) {
    needs_state |= std::ranges::contains(nodes, sim::Selector::Kind::kIn, &sim::Selector::kind);
  };
  sim::visit_node_lists(step, look);
  std::ranges::for_each(step.node_choices, look);
  return needs_state ? std::optional(RuleProblem{"node", kSeesNoStates}) : std::nullopt;
}

// The nodes are sampled at slightly different moments, so a follower may seem ahead of its leader.
bool compares_moving_values(const sim::Condition& condition) {
  constexpr std::string_view kMoving[] = {"term", "commit", "applied", "last",    "durable",
                                          "hash", "keys",   "base",    "snapshot"};
  return std::ranges::any_of(condition.compared_values(), [&](const auto& values) {
    std::set<std::string> nodes;
    for (const sim::ConditionValue& each : values) {
      if (each.field != nullptr && each.at.empty() && has(kMoving, each.field->name))
        nodes.insert(sim::format_selector(each.node));
    }
    return nodes.size() > 1;
  });
}

// Collects the refusals, in the order of the file. A table is a path, such as "step[2]"; the top
// level is the empty path.
class Refusals {
 public:
  Refusals(const sim::Scenario& scenario, std::string_view file)
      : written_(toml::parse(scenario.source.value ? *scenario.source.value : "")),
        varied_(toml::parse(sim::rewrite_scenario(scenario))),
        file_(file) {}

  void add(const std::string& table, std::string_view key, std::string_view why) {
    const toml::table& written = table_in(written_, table);
    const auto pair = written.find(key);
    const auto [line, column] =
        (pair == written.end() ? written.source() : pair->first.source()).begin;
    const bool is_of_option = pair == written.end() && table_in(varied_, table).contains(key);
    const std::string where =
        is_of_option ? "--set" : fmt::format("{}:{}:{}:", file_, line, column);
    lines_.emplace(std::pair(line, column), fmt::format("{} {}: a real run {}\n", where, key, why));
  }
  // `name` may also be that of a list of tables.
  void allow_only(const std::string& name, Words keys, std::string_view why) {
    const toml::array* const list = varied_[name].as_array();
    for (std::size_t i = 0; i < (list == nullptr ? 1 : list->size()); ++i) {
      const std::string table = list == nullptr ? name : fmt::format("{}[{}]", name, i);
      for (const auto& [key, value] : table_in(varied_, table)) {
        if (!has(keys, key.str())) add(table, key.str(), why);
      }
    }
  }

  Status status() const {
    if (lines_.empty()) return {};
    std::string text;
    for (const auto& [position, line] : lines_ | std::views::take(kRefusalsShown)) text += line;
    if (lines_.size() > kRefusalsShown)
      text += fmt::format("and {} more\n", lines_.size() - kRefusalsShown);
    return invalid(text + "Remove these keys, or run the scenario without --real");
  }

 private:
  static const toml::table& table_in(const toml::table& root, const std::string& path) {
    static const toml::table kMissing;
    const toml::table* const found = path.empty() ? &root : root.at_path(path).as_table();
    return found == nullptr ? kMissing : *found;
  }

  const toml::table written_;  // in the file
  const toml::table varied_;   // after --set
  const std::string_view file_;
  std::multimap<std::pair<toml::source_index, toml::source_index>, std::string> lines_;
};

void refuse_numbers(const sim::ClusterSpec& cluster, Refusals& refusals) {
  for (const auto& [key, value, most] :
       {std::tuple("nodes", cluster.nodes, kNodesMost),
        std::tuple("lease_drift_ppm", cluster.lease_drift_ppm, kLeaseDriftMost),
        std::tuple("trailing_entries", cluster.trailing_entries, sim::bounds::kBillion)}) {
    if (value.high > most) refusals.add("cluster", key, fmt::format("takes at most {}", most));
  }
  sim::visit_cluster_keys(cluster, [&](const sim::ClusterKey& key, const auto& value, auto&) {
    if constexpr (std::is_same_v<decltype(value), const sim::Durations&>) {
      if (has(kClusterKeys, key.name) && value.low.nanoseconds() % 1'000'000 != 0)
        refusals.add("cluster", key.name, "takes only whole milliseconds");
    }
  });
}

void refuse_settings(const sim::Scenario& scenario, Refusals& refusals) {
  refusals.allow_only("", kTables,
                      "has this machine's disk, clock and CPU, begins with an empty store, and has "
                      "only the clients of [[clients]]");
  refusals.allow_only("cluster", kClusterKeys,
                      fmt::format("can set only {}", fmt::join(kClusterKeys, ", ")));
  for (const char* const table : {"network", "link"})
    refusals.allow_only(table, kLinkKeys, "can set only `delay`, because nodes use TCP");
  refusals.allow_only("clients", kClientKeys, "has only clients that put and get");
  refusals.allow_only("final", kFinalKeys, "has its own checks: give only that, value or progress");
  refuse_numbers(scenario.cluster, refusals);
  std::uint64_t clients = 0;
  for (std::size_t i = 0; i < scenario.clients.size() && clients <= kClientsMost; ++i) {
    if ((clients += scenario.clients[i].count.high) <= kClientsMost) continue;
    refusals.add(fmt::format("clients[{}]", i), "count",
                 fmt::format("has at most {} clients", kClientsMost));
  }
}

void refuse_steps(const sim::Scenario& scenario, Refusals& refusals) {
  constexpr const char* kIsFormed =
      "begins with a cluster that has formed, so no fault can disturb the bootstrap. Set "
      "preformed = true in [cluster], or begin at 100ms";
  const bool forms = !scenario.cluster.preformed;
  for (std::size_t i = 0; i < scenario.steps.size(); ++i) {
    const sim::Step& step = scenario.steps[i];
    std::optional<RuleProblem> problem = problem_of(step);
    if (!problem && forms && step.trigger == sim::Trigger::kAt && step.time.low < kBootstrapTime &&
        is_fault(step.action))
      problem = {"at", kIsFormed};
    if (problem) refusals.add(fmt::format("step[{}]", i), problem->key, problem->what);
  }
  if (!scenario.nemesis) return;
  if (forms && scenario.nemesis->from < kBootstrapTime) refusals.add("nemesis", "from", kIsFormed);
  // Each `network` of a nemesis changes more than the delay.
  const Words kinds = Words(kFaults).first(std::size(kFaults) - 1);
  if (!std::ranges::all_of(scenario.nemesis->kinds.value_or(sim::usual_nemesis_kinds()),
                           [&](const std::string& kind) { return has(kinds, kind); }))
    refusals.add("nemesis", "kinds",
                 fmt::format("needs a list of only {}", fmt::join(kinds, ", ")));
}

}  // namespace

Status check_limits(const sim::Scenario& scenario, std::string_view file) {
  Refusals refusals(scenario, file);
  refuse_settings(scenario, refusals);
  refuse_steps(scenario, refusals);
  for (std::size_t i = 0; i < scenario.expectations.size(); ++i) {
    constexpr std::string_view kKeys[] = {"that", "eventually", "always", "never"};
    const sim::Expectation& expect = scenario.expectations[i];
    std::optional<std::string> why = why_not_judged(expect.that);
    if (!why && expect.kind >= sim::Expectation::Kind::kAlways &&
        compares_moving_values(expect.that))
      why =
          "samples the nodes at different moments, so it cannot compare their terms or logs at "
          "all times. Use `within`, or [final]";
    if (why)
      refusals.add(fmt::format("expect[{}]", i), kKeys[std::to_underlying(expect.kind)], *why);
  }
  if (const auto why = scenario.at_end.that.and_then(why_not_judged))
    refusals.add("final", "that", *why);
  return refusals.status();
}

sim::Scenario drawn_within_limits(sim::Scenario scenario, std::uint64_t seed) {
  std::optional<sim::NemesisSpec> nemesis = std::exchange(scenario.nemesis, std::nullopt);
  scenario = sim::drawn(std::move(scenario), seed);
  scenario.nemesis = std::move(nemesis);
  sim::draw_nemesis(scenario, sim::ScenarioUse::kRun,
                    [](const sim::Step& step) { return !problem_of(step); });
  return scenario;
}

std::vector<std::string> options_for(const sim::ClusterSpec& cluster) {
  const auto in_ms = [](const sim::Range<Duration>& time) {
    return (time.value().nanoseconds() + 999'999) / 1'000'000;
  };
  const bool has_call_timeout = cluster.call_timeout.value() != Duration();
  std::vector<std::string> options{
      fmt::format("--segment-size={}B", cluster.segment_bytes.value()),
      fmt::format("--election-timeout-min={}", in_ms(cluster.election_timeout_min)),
      fmt::format("--election-timeout-max={}", in_ms(cluster.election_timeout_max)),
      fmt::format("--heartbeat={}", in_ms(cluster.heartbeat_interval)),
      fmt::format("--request-timeout={}", in_ms(cluster.request_timeout)),
      fmt::format("--call-timeout={}",
                  in_ms(has_call_timeout ? cluster.call_timeout : cluster.request_timeout)),
      fmt::format("--check-interval={}", in_ms(cluster.check_interval)),
      fmt::format("--snapshot-entries={}", cluster.snapshot_entries.value()),
      fmt::format("--trailing-entries={}", cluster.trailing_entries.value())};
  if (!cluster.lease_reads) return options;
  options.emplace_back("--lease-reads");
  options.push_back(fmt::format("--clock-drift={}", cluster.lease_drift_ppm.value()));
  return options;
}

}  // namespace vesper::app::real
