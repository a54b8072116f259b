#include "apps/vesper-sim/real/limits.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <toml++/toml.h>

#include <algorithm>
#include <map>
#include <ranges>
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
    "up",        "role",    "term",          "vote",      "leader",    "commit",      "applied",
    "last",      "durable", "base",          "snapshot",  "restored",  "keys",        "sessions",
    "hash",      "voting",  "leased",        "relayed",   "checks",    "differences", "leaders",
    "running",   "faults",  "operations",    "successes", "redirects", "unknown",     "overdue",
    "transfers", "retries", "follower_reads"};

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

// Collects the refusals, in the order of the file.
class Refusals {
 public:
  // Requires: the text is a valid scenario.
  Refusals(std::string_view text, std::string_view file) : root_(toml::parse(text)), file_(file) {}

  // `table` is a path, such as "step[2]". A key that the text lacks gets the table's position.
  void add(const std::string& table, std::string_view key, std::string_view why) {
    const toml::table* const found = root_.at_path(table).as_table();
    const auto pair = (found ? found : &root_)->find(key);
    const bool has_key = pair != (found ? found : &root_)->end();
    add(has_key ? pair->first.source() : (found ? found : &root_)->source(), key, why);
  }
  // `name` is a table or a list of tables; empty: the top level.
  void allow_only(std::string_view name, Words keys, std::string_view why) {
    const auto look = [&](const toml::node& table) {
      for (const auto& [key, value] : *table.as_table()) {
        if (!has(keys, key.str())) add(key.source(), key.str(), why);
      }
    };
    const toml::node* const node = name.empty() ? &root_ : root_.get(name);
    if (node != nullptr && node->is_table()) look(*node);
    if (node != nullptr && node->is_array()) std::ranges::for_each(*node->as_array(), look);
  }

  Status status() const {
    if (lines_.empty()) return {};
    std::string text;
    for (const auto& [position, line] : lines_ | std::views::take(kRefusalsShown)) text += line;
    if (lines_.size() > kRefusalsShown)
      text += fmt::format("and {} more\n", lines_.size() - kRefusalsShown);
    return invalid(text + "Remove these lines, or run the scenario without --real");
  }

 private:
  void add(const toml::source_region& where, std::string_view key, std::string_view why) {
    lines_.emplace(std::pair(where.begin.line, where.begin.column),
                   fmt::format("{}:{}:{}: {}: a real run {}\n", file_, where.begin.line,
                               where.begin.column, key, why));
  }

  const toml::table root_;
  const std::string_view file_;
  std::map<std::pair<toml::source_index, toml::source_index>, std::string> lines_;
};

void refuse_settings(const sim::Scenario& scenario, Refusals& refusals) {
  refusals.allow_only("", kTables,
                      "has this machine's disk, clock and CPU, begins with an empty store, and has "
                      "only the clients of [[clients]]");
  refusals.allow_only("cluster", kClusterKeys,
                      fmt::format("can set only {}", fmt::join(kClusterKeys, ", ")));
  for (const std::string_view table : {"network", "link"})
    refusals.allow_only(table, kLinkKeys, "can set only `delay`, because nodes use TCP");
  refusals.allow_only("clients", kClientKeys, "has only clients that put and get");
  refusals.allow_only("final", kFinalKeys, "has its own checks: give only that, value or progress");
  if (scenario.cluster.nodes.high > kNodesMost)
    refusals.add("cluster", "nodes", fmt::format("has at most {} nodes", kNodesMost));
  if (scenario.cluster.lease_drift_ppm.high > kLeaseDriftMost)
    refusals.add("cluster", "lease_drift_ppm", fmt::format("takes at most {}", kLeaseDriftMost));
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
  if (!std::ranges::all_of(scenario.nemesis->kinds.value_or(sim::usual_nemesis_kinds()),
                           [](const std::string& kind) { return has(kFaults, kind); }))
    refusals.add("nemesis", "kinds",
                 fmt::format("needs a list of only {}", fmt::join(kFaults, ", ")));
}

}  // namespace

Status check_limits(const sim::Scenario& scenario, std::string_view file) {
  Refusals refusals(sim::rewrite_scenario(scenario), file);
  refuse_settings(scenario, refusals);
  refuse_steps(scenario, refusals);
  for (std::size_t i = 0; i < scenario.expectations.size(); ++i) {
    constexpr std::string_view kKeys[] = {"that", "eventually", "always", "never"};
    const sim::Expectation& expect = scenario.expectations[i];
    if (const auto why = why_not_judged(expect.that))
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
