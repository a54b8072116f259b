#include "sim/property/case.h"

#include <fmt/format.h>

#include <list>
#include <typeinfo>

#include "sim/check/clients/store_model.h"
#include "sim/property/node_faults.h"
#include "sim/property/observed_state.h"
#include "sim/property/process.h"
#include "sim/remarks/judge.h"

namespace vesper::property {

namespace {

// The interval at which conditions and timeouts are checked if no other event occurs. It is five
// times as long once the cluster has been idle for kIdleAfter.
constexpr Duration kTick = Duration::milliseconds(100);
constexpr Duration kIdleAfter = Duration::seconds(15);
// How long background programs keep running after the last operation or fault.
constexpr Duration kSettleTime = Duration::seconds(10);

struct Rule {
  std::string name;
  Simulation::Condition holds;
  // The revision and World::finished_tasks() at the rule's last check. Empty if that check read the
  // time or the nodes, so that its result cannot be reused.
  std::optional<std::pair<Revision, std::uint64_t>> checked_at;
};

// Everything that the property sets before it calls Simulation::run().
struct Settings {
  std::map<std::string, std::string> given;
  std::vector<Rule> always;
  std::vector<Rule> eventually;
  std::vector<Rule> sometimes;
  std::vector<std::pair<std::string, Operation<Program>>> background;
  Time timeout = 60s;
  std::optional<Time> long_fault;
};

// Converts an exception from the user's code into a violation, and sets the report's subject.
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

Task<> write_given(Client& client, const std::map<std::string, std::string>& given) {
  for (auto next = given.begin(); next != given.end();) {
    try {
      co_await client.commit(Txn().if_absent(next->first).put(next->first, next->second));
      ++next;
    } catch (const CallError&) {
      // Retry the write. No fault has begun yet, so a later attempt will succeed.
    }
  }
}

// Describes a call for the report of a violation, such as: reads "a", answered at revision 5
std::string role_of(const History::Call& call) {
  constexpr const char* kVerbs[] = {"reads", "asks to change", "watches"};
  const bool has_keys = !call.keys.empty();
  const bool has_others =
      std::ranges::any_of(call.keys, [&](const Keys& each) { return each != call.keys.front(); });
  return fmt::format("{} {:.60}{}, {}", kVerbs[static_cast<std::size_t>(call.kind)],
                     has_keys ? quote(call.keys.front().key) : "a lease",
                     has_others ? " and other keys" : "",
                     call.revision == 0 ? "but the program has received no answer"
                                        : fmt::format("answered at revision {}", call.revision));
}

class PlanDriver final : public sim::Driver {
 public:
  PlanDriver(sim::Cluster& cluster, const sim::StoreModel& model, const Plan<Program>& plan,
             Settings settings, const sim::CallJudge& judge, CaseReport& report)
      : world_(cluster.world),
        model_(model),
        plan_(plan),
        settings_(std::move(settings)),
        judge_(judge),
        report_(report),
        shared_{cluster, report.history, {settings_.timeout, settings_.long_fault}},
        faults_(cluster, model, shared_.timing, report.history) {}

  bool is_done() const override { return phase_ == Phase::kDone; }

  std::optional<sim::Violation> after_event() override {
    for (const Process& process : processes_) {
      if (process.error()) return blame(process, judge_exception(process.error(), report_));
      if (process.spins()) {
        return blame(
            process,
            {"stuck",
             fmt::format("it has made {} calls while no time passed; its last call is {:.200}. "
                         "Let its loop wait for at least 1 ms",
                         Process::kInstantCallsMax, process.last_call())});
      }
    }
    if (phase_ == Phase::kElection && world_.leader()) begin_setup();
    if (phase_ == Phase::kSetup && processes_.front().is_done()) begin_plan();
    if (phase_ != Phase::kPlan) return std::nullopt;
    if (!faults_.are_over()) shared_.timing.changes_at(world_.now());
    faults_.run_due();
    pace_heartbeats();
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
    shared_.timing.changes_at(world_.now());
    shared_.cluster.faults.set_chooser([this](const sim::Target& target) {
      const auto process = std::ranges::find(processes_, target.client, &Process::name);
      const auto own = process == processes_.end() ? std::nullopt : process->fault_for(target);
      return own ? own : faults_.fault_for(target);
    });
    int id = kClientsMax;
    for (const auto& [name, program] : settings_.background)
      processes_.emplace_back(shared_, ++id, name).start_in_background(program);
    for (const auto& [program, fault] : plan_.background_faults) {
      if (const std::size_t count = shared_.background.size(); count > 0)
        shared_.background[static_cast<std::size_t>(program) % count]->add_fault(fault);
    }
    std::map<int, std::deque<const Operation<Program>*>> by_client;
    for (const Operation<Program>& each : plan_.operations) by_client[each.client].push_back(&each);
    for (const auto& [client, operations] : by_client)
      processes_.emplace_back(shared_, client, fmt::format("client {}", client)).start(operations);
    for (const Fault& fault : plan_.faults) faults_.add(fault);
    tick();
  }

  void tick() {
    shared_.timing.allow_for_leases(model_, world_.now());
    if (!is_done()) world_.after(is_idle_ ? kTick * 5 : kTick, [this] { tick(); });
  }

  // Speeds up the simulation while the programs only wait, for example for a long lease: heartbeats
  // become as rare as the election timeout allows. On a lossy network, three heartbeats are sent
  // within each election timeout.
  void pace_heartbeats() {
    const std::pair activity(model_.now().revision, world_.counts().faults);
    if (std::exchange(activity_, activity) != activity) active_at_ = world_.now();
    // If the leader changes while heartbeats are rare, return to the usual rate for good. Each
    // election renews all leases, so repeated elections would keep leases from expiring.
    if (is_idle_ && world_.now() != active_at_ && world_.leader() != leader_)
      has_lost_leader_ = true;
    leader_ = world_.leader();
    const bool is_idle = !has_lost_leader_ && world_.now() - active_at_ > kIdleAfter;
    if (std::exchange(is_idle_, is_idle) == is_idle) return;
    const raft::RaftConfig& usual = world_.config().node.raft;
    const Duration rare =
        usual.election_timeout_min * 9 / 10 - to_duration(plan_.cluster.latency) * 5;
    world_.set_round_interval(
        std::max(usual.heartbeat_interval,
                 is_idle ? rare / (plan_.cluster.loss_percent == 0 ? 1 : 3) : Duration()));
  }

  // Whether the result of the rule's last check is still valid. Keys change only with the revision,
  // and the property's variables change only when the World runs a task (a scheduled callback).
  // Most events are heartbeats, which change neither keys nor variables.
  bool is_unchanged(const Rule& rule, Revision at) const {
    return rule.checked_at == std::pair(at, world_.finished_tasks());
  }

  bool holds(Rule& rule, const ObservedState& state) {
    const Running running(report_.history.running, rule.name);
    const bool does = rule.holds(state);
    rule.checked_at.reset();
    if (!state.has_read_world()) rule.checked_at.emplace(state.revision(), world_.finished_tasks());
    return does;
  }

  // Checks `always` and `sometimes` at each revision that the last event has committed, or at the
  // current revision if the event has committed none.
  std::optional<sim::Violation> check_always() {
    const Revision newest = model_.now().revision;
    for (Revision at = std::min(checked_ + 1, newest); at <= newest; ++at) {
      for (Rule& rule : settings_.always) {
        const ObservedState state(world_, model_, at);
        if (!is_unchanged(rule, at) && !holds(rule, state))
          return blame(rule, state, "always", "is false");
      }
      for (Rule& rule : settings_.sometimes) {
        if (is_unchanged(rule, at)) continue;
        bool& has_held = report_.sometimes[rule.name];
        has_held = has_held || holds(rule, ObservedState(world_, model_, at));
      }
    }
    checked_ = newest;
    return std::nullopt;
  }

  std::optional<sim::Violation> check_end() {
    const Instant last_change = shared_.timing.last_change();
    if (!faults_.are_over() || world_.now() < last_change) return std::nullopt;
    const bool is_late = shared_.timing.is_late(world_.now());
    for (const Process& process : processes_) {
      if (process.is_done()) continue;
      if (!is_late) return std::nullopt;
      if (auto stuck = check_endless(process)) return stuck;
    }
    std::vector<Rule>& open = settings_.eventually;
    for (auto rule = open.begin(); rule != open.end();) {
      const ObservedState state(world_, model_, checked_);
      const bool is_met = (is_late || !is_unchanged(*rule, checked_)) && holds(*rule, state);
      if (!is_met && is_late) {
        return blame(*rule, state, "eventually",
                     fmt::format("is still false after {} ms,", settings_.timeout.count()));
      }
      rule = is_met ? open.erase(rule) : rule + 1;
    }
    if (!open.empty()) return std::nullopt;
    if (!is_late && !settings_.background.empty() && world_.now() < last_change + kSettleTime)
      return std::nullopt;
    if (!is_late && judge_.has_suspicion()) return std::nullopt;
    phase_ = Phase::kDone;
    report_.history.long_fault = shared_.timing.length_of(Fault::kLong);
    for (Process& process : processes_) process.stop();
    return std::nullopt;
  }

  // Reports an unfinished operation as stuck. The exception is a controller: an operation that
  // reacts to changes in an endless loop. A controller may keep running if it has missed no change
  // and some eventually() condition is still unmet.
  std::optional<sim::Violation> check_endless(const Process& process) const {
    const std::optional<KeyValue> missed = report_.history.missed_by(process.id(), model_);
    if (!missed && !settings_.eventually.empty() && process.acts_as_controller())
      return std::nullopt;
    const std::string hint =
        missed ? fmt::format("Its watch began too late for revision {}, where {:.200}",
                             missed->modified, describe(*missed))
               : "If this is no deadlock, give it more time with set_timeout(), or start an "
                 "endless loop with background()";
    return blame(
        process,
        {"stuck",
         fmt::format(
             "no operation has ended for {} ms without faults; its last call is {:.200}. {}",
             settings_.timeout.count(), process.last_call(), hint)});
  }

  // Builds the violation for a false condition. It cites the write that has just made the condition
  // false, if there is one, and the last calls on the keys that the condition has read.
  sim::Violation blame(const Rule& rule, const ObservedState& state, const char* kind,
                       std::string_view what) {
    report_.subject = rule.name;
    sim::Evidence evidence =
        last_calls([&](const History::Call& call) { return state.has_read(call.keys); });
    if (state.revision() > checked_ && state.has_read_change()) {
      evidence.witnesses.insert(
          evidence.witnesses.begin(),
          {sim::RevisionRef(static_cast<std::uint64_t>(state.revision())),
           fmt::format("makes revision {}, at which the condition is false", state.revision())});
    }
    return {kind, fmt::format("\"{}\" {} {}", rule.name, what, state.describe_reads()),
            world_.now(), std::move(evidence)};
  }

  sim::Violation blame(const Process& process, const sim::Violation& violation) const {
    return {violation.invariant, fmt::format("{}: {}", process.name(), violation.detail),
            world_.now(),
            last_calls([&](const History::Call& call) { return call.client == process.id(); })};
  }

  // Collects the evidence for a violation. First come the changes that clients have missed, if
  // `is_witness` would accept a call by that client on the changed key. Then come the latest calls
  // that satisfy `is_witness`.
  sim::Evidence last_calls(const std::function<bool(const History::Call&)>& is_witness) const {
    sim::Evidence evidence;
    for (const Process& process : processes_) {
      const std::optional<KeyValue> missed = report_.history.missed_by(process.id(), model_);
      if (!missed || !is_witness({0, process.id(), {Keys::only(missed->key)}})) continue;
      evidence.witnesses.push_back({sim::RevisionRef(static_cast<std::uint64_t>(missed->modified)),
                                    process.name() + " misses this change"});
    }
    const std::vector<History::Call>& calls = report_.history.calls;
    std::set<std::uint64_t> told;  // avoids duplicates: all watches of a stream have the same id
    for (auto call = calls.rbegin(); call != calls.rend(); ++call) {
      if (evidence.witnesses.size() < kWitnessesMax && is_witness(*call) &&
          told.insert(call->id).second)
        evidence.witnesses.push_back({sim::CallRef{call->id}, role_of(*call)});
    }
    return evidence;
  }

  sim::World& world_;
  const sim::StoreModel& model_;
  const Plan<Program>& plan_;
  Settings settings_;
  const sim::CallJudge& judge_;
  CaseReport& report_;
  const Operation<Program> setup_{
      .what = [this](Client& client) { return write_given(client, settings_.given); }};
  Shared shared_;
  NodeFaults faults_;
  std::list<Process> processes_;  // the first one writes the keys of Simulation::given()
  Phase phase_ = Phase::kElection;
  std::pair<kv::Revision, std::uint64_t> activity_;
  Instant active_at_;
  bool is_idle_ = false;
  std::optional<NodeId> leader_;
  bool has_lost_leader_ = false;
  Revision checked_ = 0;
};

void require_valid(const ClientFault& fault) {
  require_between("ClientFault::kind", fault.kind, 0, ClientFault::kOutage);
  require_between("ClientFault::call", fault.call, 1, INT32_MAX);
  require_time("ClientFault::length", fault.length);
}

void require_valid(const Plan<Program>& plan) {
  require_between("Cluster::nodes", plan.cluster.nodes, 1, 9);
  require_between("Cluster::latency in ms", plan.cluster.latency.count(), 1, 100);
  require_between("Cluster::loss_percent", plan.cluster.loss_percent, 0, 10);
  require_between("Cluster::snapshot_entries", plan.cluster.snapshot_entries, 0, INT32_MAX);
  for (const Fault& fault : plan.faults) {
    require_between("Fault::kind", fault.kind, 0, Fault::kCompact);
    require_between("Fault::node", fault.node, Fault::kAll, INT32_MAX);
    require_time("Fault::at", fault.at);
    require_time("Fault::length", fault.length);
  }
  for (const Operation<Program>& each : plan.operations) {
    require_between("Operation::client", each.client, 0, kClientsMax - 1);
    require_time("Operation::at", each.at);
    if (each.fault) require_valid(*each.fault);
    for (const ClientFault& fault : each.more_faults) require_valid(fault);
  }
  for (const BackgroundFault& each : plan.background_faults) {
    require_between("BackgroundFault::program", each.program, 0, INT32_MAX);
    require_valid(each.fault);
  }
}

sim::Scenario scenario_of(const Cluster& cluster) {
  sim::Scenario scenario;
  scenario.duration = Duration::seconds(365 * 24 * 3600);  // the driver ends the run
  scenario.service.emplace();
  scenario.cluster.preformed = true;
  // A node gives a call up before the client does, so that programs also meet its timeout error.
  scenario.cluster.call_timeout = scenario.cluster.request_timeout;
  scenario.cluster.check_interval = Duration();  // it would only make long waits costly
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

// Thrown to leave the property after a failure. It does not derive from std::exception, so that the
// user's handlers for std::exception do not catch it.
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
  void sometimes(std::string name, Condition condition) override {
    settings("sometimes").sometimes.push_back({std::move(name), std::move(condition)});
  }
  void set_long_fault(Time length) override {
    require_time("the length of a long fault", length);
    settings("set_long_fault").long_fault = length;
  }
  void background(std::string name, Program program) override {
    auto& all = settings("background").background;
    const bool is_taken =
        std::ranges::any_of(all, [&](const auto& each) { return each.first == name; });
    if (is_taken || name.empty() || name == "setup" || name.starts_with("client ")) {
      throw std::invalid_argument("a background program needs a name of its own, not " +
                                  quote(name));
    }
    // Wrap the program in a coroutine, so that none of the user's code runs before Process resumes
    // it.
    const auto started = [program = std::move(program)](Client& client) -> Task<> {
      co_await program(client);
    };
    all.emplace_back(std::move(name), Operation<Program>{.what = started});
  }

 private:
  Settings& settings(const char* function) {
    if (!has_run()) return *settings_;
    throw std::logic_error(
        fmt::format("{}() comes after run(): call run() last, and only once", function));
  }

  void run_programs(const Plan<Program>& plan) override {
    require_valid(plan);
    report_.plan = detail::map<int>(plan, [](const Program& /*what*/) { return 0; });
    Settings said = std::move(settings("run"));
    settings_.reset();
    sim::CallJudge judge(sim::CallJudge::Subject::kSimulatedClients);
    sim::Observers observers = observers_;
    observers.add(judge);
    const auto make_driver = [&](sim::Cluster& cluster, const sim::StoreModel& model) {
      return std::make_unique<PlanDriver>(cluster, model, plan, std::move(said), judge, report_);
    };
    report_.result = sim::run_scenario(
        scenario_of(plan.cluster),
        {.seed = plan.cluster.seed, .observers = observers, .make_driver = make_driver});
    report_.remarks = judge.remarks();
    if (!report_.result.passed) throw RunFailed();
  }

  const sim::Observers& observers_;
  CaseReport& report_;
  std::optional<Settings> settings_ = Settings();  // empty once run() has been called
};

}  // namespace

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
