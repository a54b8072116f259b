#include "sim/property/case.h"

#include <fmt/core.h>

#include <list>
#include <typeinfo>

#include "sim/check/store_model.h"
#include "sim/property/node_faults.h"
#include "sim/property/process.h"

namespace vesper::property {

namespace {

constexpr std::size_t kWitnessesMax = 8;
// Conditions and timeouts are checked at least so often, also in an idle cluster.
constexpr Duration kTick = Duration::milliseconds(100);

struct Rule {
  std::string name;
  Simulation::Condition holds;
};

// All that the property says before it runs its plan.
struct Settings {
  std::map<std::string, std::string> given;
  std::vector<Rule> always;
  std::vector<Rule> eventually;
  Time timeout = 60s;
};

// What it means that the user's code has thrown this. Sets the report's subject.
sim::Violation judge_exception(const std::exception_ptr& error, CaseReport& report) {
  try {
    std::rethrow_exception(error);
  } catch (const rc::detail::CaseResult& thrown) {
    report.is_discarded = thrown.type == rc::detail::CaseResult::Type::Discard;
    report.is_accepted = thrown.type == rc::detail::CaseResult::Type::Success;
    report.subject = thrown.description.substr(0, thrown.description.find('\n'));
    return {"assertion", thrown.description};
  } catch (const std::exception& thrown) {
    report.subject = typeid(thrown).name();
    return {"exception", thrown.what()};
  } catch (...) {
    return {"exception", "it is not a std::exception"};
  }
}

// The state at one revision. It remembers what a condition has read, to explain a failure.
class ObservedState final : public State {
 public:
  ObservedState(const sim::World& world, const sim::StoreModel& model, Revision at)
      : world_(world), model_(model), revision_(at) {}

  Time now() const override { return to_time(world_.now()); }
  Revision revision() const override { return revision_; }
  KeyValue get(std::string_view key) const override {
    return find(read_.emplace_back(Keys::only(key))).front();
  }
  std::vector<KeyValue> list(std::string_view prefix) const override {
    return find(read_.emplace_back(Keys::with_prefix(prefix)));
  }
  std::vector<Node> nodes() const override {
    std::vector<Node> all(world_.config().nodes);
    for (NodeId id; id.value() < all.size(); id = id.next()) {
      if (!world_.is_up(id)) continue;
      const node::NodeView& view = world_.view(id);
      const kv::StateMachine* const machine = world_.node(id).machine();
      all[id.value()] = {true, view.role == node::Role::kLeader, view.term.value(),
                         machine == nullptr ? 0 : machine->store().keys().revision()};
    }
    return all;
  }

  bool has_read(const std::vector<Keys>& keys) const {
    return std::find_first_of(keys.begin(), keys.end(), read_.begin(), read_.end(),
                              std::mem_fn(&Keys::overlaps)) != keys.end();
  }
  std::string describe_reads() const {
    std::string text = fmt::format("at revision {}", revision_);
    std::set<std::string> told;
    for (const Keys& keys : read_) {
      for (const KeyValue& each : find(keys)) {
        if (told.size() < kWitnessesMax && told.insert(each.key).second)
          text += fmt::format(", {}{:.200}", told.size() == 1 ? "where " : "", describe(each));
      }
    }
    return text;
  }

 private:
  // A single key is in the result even if it is absent.
  std::vector<KeyValue> find(const Keys& keys) const {
    std::vector<KeyValue> found;
    for (const kv::KeyValue& each : model_.find(keys.view(), revision_))
      found.push_back(to_key_value(each));
    if (found.empty() && keys.end.empty()) found.push_back({.key = keys.key});
    return found;
  }

  const sim::World& world_;
  const sim::StoreModel& model_;
  const Revision revision_;
  mutable std::vector<Keys> read_;
};

Task<> write_given(Client& client, const std::map<std::string, std::string>& given) {
  for (auto next = given.begin(); next != given.end();) {
    try {
      co_await client.commit(Txn().if_absent(next->first).put(next->first, next->second));
      ++next;
    } catch (const CallError&) {
      // No fault has begun, so a later attempt succeeds.
    }
  }
}

class PlanDriver final : public sim::Driver {
 public:
  PlanDriver(sim::Cluster& cluster, const sim::StoreModel& model, const Plan<Program>& plan,
             Settings settings, CaseReport& report)
      : world_(cluster.world),
        model_(model),
        plan_(plan),
        settings_(std::move(settings)),
        report_(report),
        shared_{cluster, report.history},
        faults_(cluster.world, report.history) {}

  bool is_done() const override { return phase_ == Phase::kDone; }

  std::optional<sim::Violation> after_event() override {
    for (const Process& process : processes_) {
      if (process.error()) return blame(process, judge_exception(process.error(), report_));
    }
    if (phase_ == Phase::kElection && world_.leader()) begin_setup();
    if (phase_ == Phase::kSetup && processes_.front().is_done()) begin_plan();
    if (phase_ != Phase::kPlan) return std::nullopt;
    if (!faults_.are_over()) shared_.changes_at(world_.now());
    faults_.run_due();
    try {
      if (auto broken = check_always()) return broken;
      return check_end();
    } catch (...) {
      return judge_exception(std::current_exception(), report_);
    }
  }

 private:
  enum class Phase : std::uint8_t { kElection, kSetup, kPlan, kDone };

  void begin_setup() {
    phase_ = Phase::kSetup;
    processes_.emplace_back(shared_, kClientsMax, "setup").start({&setup_});
  }

  void begin_plan() {
    phase_ = Phase::kPlan;
    report_.history = History();
    checked_ = model_.now().revision;
    std::map<int, std::deque<const Operation<Program>*>> by_client;
    for (const Operation<Program>& each : plan_.operations) by_client[each.client].push_back(&each);
    for (const auto& [client, operations] : by_client)
      processes_.emplace_back(shared_, client, fmt::format("client {}", client)).start(operations);
    for (const Fault& fault : plan_.faults) faults_.add(fault);
    tick();
  }

  void tick() {
    if (!is_done()) world_.after(kTick, [this] { tick(); });
  }

  // One event may commit several revisions, or none.
  std::optional<sim::Violation> check_always() {
    const Revision newest = model_.now().revision;
    for (Revision at = std::min(checked_ + 1, newest); at <= newest; ++at) {
      for (const Rule& rule : settings_.always) {
        const ObservedState state(world_, model_, at);
        const Running running(report_.history.running, rule.name);
        if (!rule.holds(state)) return blame(rule, state, "always", "is false");
      }
    }
    checked_ = newest;
    return std::nullopt;
  }

  std::optional<sim::Violation> check_end() {
    if (!faults_.are_over() || world_.now() < shared_.last_change) return std::nullopt;
    const bool is_late = world_.now() - shared_.last_change > to_duration(settings_.timeout);
    const auto busy =
        std::find_if_not(processes_.begin(), processes_.end(), std::mem_fn(&Process::is_done));
    if (busy != processes_.end()) {
      if (!is_late) return std::nullopt;
      return blame(*busy, {"stuck", fmt::format("no operation has ended for {} ms without faults; "
                                                "its last call is {:.200}",
                                                settings_.timeout.count(), busy->last_call())});
    }
    std::vector<Rule>& open = settings_.eventually;
    for (auto rule = open.begin(); rule != open.end();) {
      const ObservedState state(world_, model_, checked_);
      const Running running(report_.history.running, rule->name);
      const bool holds = rule->holds(state);
      if (!holds && is_late) {
        return blame(*rule, state, "eventually",
                     fmt::format("is still false after {} ms,", settings_.timeout.count()));
      }
      rule = holds ? open.erase(rule) : rule + 1;
    }
    if (!open.empty()) return std::nullopt;
    phase_ = Phase::kDone;
    for (Process& process : processes_) process.stop();
    return std::nullopt;
  }

  // The witnesses are the last calls with the keys that the condition has read.
  sim::Violation blame(const Rule& rule, const ObservedState& state, const char* kind,
                       std::string_view what) {
    report_.subject = rule.name;
    return {kind, fmt::format("\"{}\" {} {}", rule.name, what, state.describe_reads()),
            world_.now(), last_calls("uses a key of the condition", [&](const History::Call& call) {
              return state.has_read(call.keys);
            })};
  }

  sim::Violation blame(const Process& process, const sim::Violation& violation) const {
    return {violation.invariant, fmt::format("{}: {}", process.name(), violation.detail),
            world_.now(), last_calls("a call of this client", [&](const History::Call& call) {
              return call.client == process.id();
            })};
  }

  sim::Evidence last_calls(const char* role,
                           const std::function<bool(const History::Call&)>& is_witness) const {
    sim::Evidence evidence;
    const std::vector<History::Call>& calls = report_.history.calls;
    for (auto call = calls.rbegin(); call != calls.rend(); ++call) {
      if (evidence.witnesses.size() < kWitnessesMax && is_witness(*call))
        evidence.witnesses.push_back({sim::CallRef{call->id}, role});
    }
    return evidence;
  }

  sim::World& world_;
  const sim::StoreModel& model_;
  const Plan<Program>& plan_;
  Settings settings_;
  CaseReport& report_;
  const Operation<Program> setup_{
      .what = [this](Client& client) { return write_given(client, settings_.given); }};
  Shared shared_;
  NodeFaults faults_;
  std::list<Process> processes_;  // the first one writes the given keys
  Phase phase_ = Phase::kElection;
  Revision checked_ = 0;
};

void require_valid(const Plan<Program>& plan) {
  require_between("Cluster::nodes", plan.cluster.nodes, 1, 9);
  require_between("Cluster::latency in ms", plan.cluster.latency.count(), 1, 100);
  require_between("Cluster::loss_percent", plan.cluster.loss_percent, 0, 10);
  require_between("Cluster::snapshot_entries", plan.cluster.snapshot_entries, 0, INT32_MAX);
  for (const Fault& fault : plan.faults) {
    require_between("Fault::kind", fault.kind, 0, Fault::kClockJump);
    require_between("Fault::node", fault.node, Fault::kAll, INT32_MAX);
    require_time("Fault::at", fault.at);
    require_time("Fault::length", fault.length);
  }
  for (const Operation<Program>& each : plan.operations) {
    require_between("Operation::client", each.client, 0, kClientsMax - 1);
    require_time("Operation::at", each.at);
    if (!each.fault) continue;
    require_between("ClientFault::kind", each.fault->kind, 0, ClientFault::kLoseAnswer);
    require_between("ClientFault::call", each.fault->call, 1, INT32_MAX);
    require_time("ClientFault::length", each.fault->length);
  }
}

sim::Scenario scenario_of(const Cluster& cluster) {
  sim::Scenario scenario;
  scenario.duration = Duration::seconds(365 * 24 * 3600);  // the driver ends the run
  scenario.service.emplace();
  scenario.cluster.preformed = true;
  scenario.cluster.nodes = static_cast<std::uint64_t>(cluster.nodes);
  if (cluster.snapshot_entries > 0) {
    scenario.cluster.snapshot_entries = static_cast<std::uint64_t>(cluster.snapshot_entries);
    scenario.cluster.trailing_entries = static_cast<std::uint64_t>(cluster.snapshot_entries / 2);
  }
  scenario.network.delay.mean = to_duration(cluster.latency);
  scenario.network.delay.min = to_duration(cluster.latency) / 2;
  scenario.network.drop = sim::Parts{static_cast<std::uint64_t>(cluster.loss_percent) * 10'000};
  return scenario;
}

// Leaves the property after a failure. It is not a std::exception, which the user's code may catch.
struct RunFailed {};

class CaseSimulation final : public Simulation {
 public:
  CaseSimulation(const sim::Observers& observers, CaseReport& report)
      : observers_(observers), report_(report) {}

  bool has_run() const { return !settings_; }

  void given(std::string key, std::string value) override {
    settings("given").given[std::move(key)] = std::move(value);
  }
  void always(std::string name, Condition condition) override {
    settings("always").always.push_back({std::move(name), std::move(condition)});
  }
  void eventually(std::string name, Condition condition) override {
    settings("eventually").eventually.push_back({std::move(name), std::move(condition)});
  }
  void set_timeout(Time timeout) override {
    require_time("the timeout", timeout);
    settings("set_timeout").timeout = timeout;
  }

 private:
  Settings& settings(const char* function) {
    if (!has_run()) return *settings_;
    throw std::logic_error(
        fmt::format("{}() comes after run(): call run() last, and only once", function));
  }

  void run_programs(const Plan<Program>& plan) override {
    require_valid(plan);
    Settings said = std::move(settings("run"));
    settings_.reset();
    const auto make_driver = [&](sim::Cluster& cluster, const sim::StoreModel& model) {
      return std::make_unique<PlanDriver>(cluster, model, plan, std::move(said), report_);
    };
    report_.result = sim::run_scenario(
        scenario_of(plan.cluster),
        {.seed = plan.cluster.seed, .observers = observers_, .make_driver = make_driver});
    if (!report_.result.passed) throw RunFailed();
  }

  const sim::Observers& observers_;
  CaseReport& report_;
  std::optional<Settings> settings_ = Settings();  // until the run
};

}  // namespace

CaseReport run_case(const std::function<void(Simulation&)>& property,
                    const sim::Observers& observers) {
  CaseReport report;
  run_case(property, observers, report);
  return report;
}

void run_case(const std::function<void(Simulation&)>& property, const sim::Observers& observers,
              CaseReport& report) {
  CaseSimulation simulation(observers, report);
  try {
    property(simulation);
    if (!simulation.has_run())
      throw std::logic_error("the property does not call run(); to skip a case, use RC_PRE");
  } catch (...) {
    if (!report.result.violation.empty()) return;
    const sim::Violation thrown = judge_exception(std::current_exception(), report);
    report.result.passed = false;
    report.result.violation = thrown.invariant;
    report.result.detail = thrown.detail;
  }
}

}  // namespace vesper::property
