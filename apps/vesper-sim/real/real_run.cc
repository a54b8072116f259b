#include "apps/vesper-sim/real/real_run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "apps/vesper-sim/real/sampled_keys.h"
#include "apps/vesper-sim/watch.h"
#include "sim/check/liveness/reach.h"
#include "sim/check/meanings.h"
#include "sim/faults/quorum_guard.h"
#include "sim/run/run.h"
#include "sim/scenario/text.h"
#include "sim/world/draws.h"

namespace vesper::app::real {

namespace {

// The largest values still give a reply that the parser takes.
constexpr std::uint64_t kPageKeys = 32;

// The simulator's checkers look into the nodes, so a real run has none of them.
class RealChecks final : public sim::Checks {
 public:
  RealChecks(const sim::Scenario& scenario, ClientHistory& history)
      : Checks(scenario, {.is_live = true}), history_(history) {}

  sim::Observers observers() override { return {&history_}; }
  const sim::Violation* check(sim::World& world) override {
    const auto& real = static_cast<const RealWorld&>(world);
    problem_.detail = real.problem();
    if (!problem_.detail.empty()) return &problem_;
    return real.violation() ? &*real.violation() : nullptr;
  }

 private:
  ClientHistory& history_;
  sim::Violation problem_{.invariant = std::string(kUndecided)};
};

// The first key in which two stores differ, in words.
std::string first_difference(const KeyPage& one, const KeyPage& other) {
  const auto [a, b] = std::ranges::mismatch(one.keys, other.keys);
  const bool is_of_one = b == other.keys.end() || (a != one.keys.end() && a->first < b->first);
  return fmt::format("{:?}", is_of_one ? a->first : b->first);
}

class RealRun final : public sim::Run {
 public:
  RealRun(const sim::Scenario& scenario, RealChecks& checks, const sim::RunOptions& options,
          ProcessSetup setup, ClientHistory& history)
      : Run(scenario, checks, options,
            [&](sim::WorldConfig config, sim::Observers observers) {
              return std::make_unique<RealWorld>(std::move(config), std::move(observers),
                                                 std::move(setup));
            }),
        history_(history) {
    script_.read_keys_in(keys_);
  }

  Played play() {
    run();
    result_.hash = 0;  // no two real runs are the same
    result_.marks.hit("checked: election", real_.elections());
    // A broken history matters more than a line of the scenario, and may be the cause.
    const bool is_of_line = result_.line != 0 || result_.violation == "progress";
    if (is_of_line) {
      const std::optional<sim::Violation> order = history_.judge_order();
      replace_failure(order && order->invariant != kUndecided ? order : busy_machine());
    }
    if (real_.problem().empty()) result_.explanation += machine_line();
    return {result_, real_.origin()};
  }

 private:
  bool take_input(Instant next) override { return real_.take_input(next); }

  std::string explain(const std::string& id) override {
    if (!real_.problem().empty()) return {};
    std::vector<std::string> states;
    for (const NodeId node : nodes_) {
      const node::NodeView& view = world_.view(node);
      const bool runs = world_.is_up(node) && !world_.has_stopped(node);
      states.push_back(!runs ? name_of(node) + " down"
                             : fmt::format("{} {}{}, term {}, log {}, applied {}", name_of(node),
                                           world_.is_paused(node) ? "paused " : "",
                                           node::role_name(view.role), view.term.value(),
                                           view.last.value(), view.applied.value()));
    }
    return fmt::format("{}nodes: {}\n{}", id == kUndecided ? "" : sim::rule_line(id),
                       fmt::join(states, "; "),
                       faults_line_.value_or(explainer_.explain_faults(world_)));
  }

  void replace_failure(const std::optional<sim::Violation>& violation) {
    if (!violation) return;
    result_.violation = violation->invariant;
    result_.detail = violation->detail;
    result_.explanation = explain(result_.violation);
    if (is_undecided(result_)) return;
    result_.found.clear();
    result_.line = 0;
  }

  // A scenario's lines assume a machine without stalls. While this process waits for a CPU, not
  // even a heartbeat passes between the nodes.
  std::optional<sim::Violation> busy_machine() const {
    const Duration stall = std::max(longest_stall(), real_.pace().longest_disk_wait);
    // A step and the final probe get many election timeouts, which a short stall cannot use up.
    const bool has_deadline_of_scenario = result_.line != 0 && result_.violation != "step";
    if (stall < (has_deadline_of_scenario ? scenario_.cluster.heartbeat_interval.value()
                                          : scenario_.cluster.election_timeout_min.value()) /
                    2)
      return std::nullopt;
    return sim::Violation{
        .invariant = std::string(kUndecided),
        .detail = fmt::format("this machine was too busy, and stalled for {}. That may be why this "
                              "failed: {}",
                              sim::rounded_time(stall), result_.detail)};
  }

  Duration longest_stall() const {
    return std::max(real_.pace().longest_lag, real_.pace().longest_silence);
  }

  std::string machine_line() const {
    const RealWorld::Pace& pace = real_.pace();
    return fmt::format(
        "machine: median fsync {} (simulated: {}), longest wait for the disk {}, "
        "longest stall of a process {}\n",
        sim::rounded_time(pace.sync_median), sim::rounded_time(sim::mean_of(scenario_.disk.sync)),
        sim::rounded_time(pace.longest_disk_wait), sim::rounded_time(longest_stall()));
  }

  // --- The end ---

  // False: the run has failed, or the time for this part of the end is over.
  bool go_on_until(const std::function<bool()>& is_done) {
    while (!is_broken() && !is_done() && world_.now() < deadline_) {
      if (!take_input(world_.next_at())) world_.step();
    }
    return !failed() && is_done();
  }
  bool pass_time(Duration time) {
    return go_on_until([this, end = world_.now() + time] { return world_.now() >= end; });
  }
  void renew_deadline() {
    deadline_ =
        world_.now() + Duration::seconds(20) + scenario_.cluster.election_timeout_max.value() * 20;
  }

  void judge_end() override {
    if (const sim::Step* const step = script_.first_not_run()) return fail_at_step(*step);
    judge_expectations();
    if (failed()) return;
    script_.stop_crashing();
    crowd_.set_rate({});
    crowd_.end_losses();
    await_clients();
    if (scenario_.at_end.progress) judge_progress();
    renew_deadline();
    if (!pass_time(kSampleInterval * 2)) return;
    judge_final_condition();
    if (failed()) return;
    remark_on_final_condition();
    faults_line_ = explainer_.explain_faults(world_);
    sim::Stage stage{.world = world_, .crowd = crowd_};
    sim::actions::Calm().run(stage);
    judge_stores();
  }

  // A client of a node that is paused or cut off may wait much longer.
  void await_clients() {
    renew_deadline();
    const Instant end = world_.now() + scenario_.cluster.request_timeout.value() * 2;
    go_on_until([&] { return crowd_.open() == 0 || world_.now() >= end; });
  }

  void fail_for_time() {
    fail("progress", "the cluster has a healthy quorum, but does not serve and agree in time");
  }

  // With the faults that the scenario has left, the members that reach the leader must catch up.
  void judge_progress() {
    renew_deadline();
    const auto has_caught_up = [this](NodeId node) {
      const std::optional<NodeId> leader = world_.leader();
      return leader && (!sim::takes_part(world_, node) || real_.has_lost_files(node) ||
                        (node != leader && !sim::must_cooperate(world_, *leader, node)) ||
                        world_.view(node).applied == world_.view(*leader).last);
    };
    for (std::uint64_t tries = 0; !crowd_.has_probe_succeeded(); ++tries) {
      if (!sim::leaves_quorum(world_, {})) {
        result_.stuck = "the scenario's faults have left no healthy quorum";
        return;
      }
      if (const std::optional<NodeId> leader = world_.leader()) {
        crowd_.probe(*leader, sim::OperationKind::kPut, sim::kProbeKey, std::to_string(tries),
                     scenario_.cluster.request_timeout.value() * 2);
        go_on_until([this, with_probe = crowd_.open()] { return crowd_.open() < with_probe; });
      }
      if (!pass_time(kSampleInterval * 2)) return fail_for_time();
    }
    if (!go_on_until([&] { return std::ranges::all_of(nodes_, has_caught_up); })) fail_for_time();
  }

  // Nothing: a request has failed, or the store has changed between two of them.
  std::optional<KeyPage> read_store(NodeId node) {
    std::optional<KeyPage> store;
    const std::string no_end(1, '\0');
    for (std::string from = no_end; world_.is_up(node); from = store->keys.rbegin()->first + '\0') {
      std::optional<KeyPage> page;
      const std::uint64_t call =
          real_.calls().begin(node, call_for(KeyQuery{from, no_end, kPageKeys, true}),
                              [&page](const HttpOutcome& outcome) { page = page_in(outcome); });
      go_on_until([&] { return !real_.calls().is_open(call); });
      real_.calls().abandon(call);
      if (!page || (store && store->revision != page->revision)) break;
      const bool is_last = page->count <= page->keys.size() || page->keys.empty();
      if (!store) store.emplace(page->revision);
      store->keys.merge(page->keys);
      if (is_last) return store;
    }
    return std::nullopt;
  }

  // Nothing: not all of them have shown the same revision, or the run has failed.
  std::optional<KeyPage> read_common_store(const std::vector<NodeId>& members) {
    const std::optional<KeyPage> first = read_store(members.front());
    for (const NodeId node : std::span(members).subspan(1)) {
      const std::optional<KeyPage> other = first ? read_store(node) : std::nullopt;
      if (!other || other->revision != first->revision) return std::nullopt;
      if (other->keys == first->keys) continue;
      fail("state-machine-safety",
           fmt::format("{} and {} differ in the key {} at revision {}", name_of(members.front()),
                       name_of(node), first_difference(*first, *other), first->revision));
      return std::nullopt;
    }
    return first;
  }

  // Requires: all faults have ended.
  void judge_stores() {
    std::vector<NodeId> members = nodes_;
    std::erase_if(members, [this](NodeId node) { return real_.has_lost_files(node); });
    if (2 * members.size() <= nodes_.size()) {
      if (const auto violation = history_.judge_order()) return fail(*violation);
      return fail(std::string(kUndecided),
                  "the history is linearizable, but the scenario has wiped too many nodes for a "
                  "quorum, so nobody can tell whether a write is lost");
    }
    renew_deadline();
    Instant from;
    std::optional<KeyPage> store;
    while (!store && pass_time(kSampleInterval)) {
      // A graceful stop may end only now.
      for (const NodeId node : members) world_.restart(node);
      from = world_.now();
      store = read_common_store(members);
    }
    if (!store) return fail_for_time();
    ClientHistory::Values held = history_.add_final_reads(*store, from, world_.now());
    if (const auto violation = history_.judge_versions(*store, from)) return fail(*violation);
    if (const auto violation = history_.judge_order()) return fail(*violation);
    for (const auto& [key, wanted] : scenario_.at_end.values) {
      if (held[key] == canonical_json(wanted)) continue;
      fail("final",
           fmt::format("the members hold {} for {:?}, not {}", held[key].value_or("nothing"), key,
                       wanted),
           {}, scenario_.at_end.line);
    }
  }

  RealWorld& real_ = static_cast<RealWorld&>(world_);
  const std::vector<NodeId> nodes_ = sim::all_machines(world_.config());
  ClientHistory& history_;
  SampledKeys keys_{scenario_, real_};
  Instant deadline_;
  std::optional<std::string> faults_line_;  // from before the final checks have ended the faults
};

}  // namespace

Played play(const sim::Scenario& scenario, const sim::RunOptions& options, ProcessSetup setup,
            ClientHistory& history) {
  RealChecks checks(scenario, history);
  return RealRun(scenario, checks, options, std::move(setup), history).play();
}

}  // namespace vesper::app::real
