#include "sim/run/script.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "sim/check/clients/store_model.h"
#include "sim/faults/quorum_guard.h"
#include "sim/faults/verbs/scripted.h"
#include "sim/run/client_meter.h"
#include "sim/run/key_source.h"
#include "sim/scenario/random/node_words.h"
#include "sim/scenario/text.h"

namespace vesper::sim {

namespace {

// Finds a selector for one node among the keys of an action that matches none.
struct MissingNode {
  void needs(std::string_view /*key*/, const auto& member) { look(member); }
  void may(std::string_view /*key*/, const auto& member) { look(member); }
  void look(const Selector& selector) {
    if (selector.is_one() && !stage.find(selector, round)) name = format_selector(selector);
  }
  void look(const std::optional<Selector>& selector) {
    if (selector) look(*selector);
  }
  template <class T>
  void look(const std::vector<T>& all) {
    for (const T& each : all) look(each);
  }
  void look(const auto& /*no selector*/) {}

  const Stage& stage;
  std::uint64_t round;
  std::string name;
};

bool is_of_type(const node::FrameBody& body, std::string_view type) {
  if (const auto* message = std::get_if<raft::Message>(&body))
    return type.empty() || type == raft::message_name(message->body);
  return (type == "Forward" && std::holds_alternative<node::Forward>(body)) ||
         (type == "LeaseRequest" && std::holds_alternative<node::LeaseRequest>(body)) ||
         (type == "LeaseReply" && std::holds_alternative<node::LeaseReply>(body));
}

// Whether the step waits for a message, and one may be sent while the previous step happens.
bool follows_sender(const Scenario& scenario, std::size_t step) {
  if (step == 0 || step >= scenario.steps.size()) return false;
  const Action& previous = scenario.steps[step - 1].action;
  return scenario.steps[step].trigger == Trigger::kOnMessage &&
         (sends_at_once(previous) || decides_on_messages(previous));
}

}  // namespace

Script::Script(const Scenario& scenario, World& world, Crowd& crowd, ScriptedClients* clients,
               const StoreModel* model, StepWatcher* watcher)
    : scenario_(scenario),
      world_(world),
      model_(model),
      watcher_(watcher),
      stage_{.world = world, .crowd = crowd, .clients = clients},
      ran_(scenario.steps.size()) {
  for (ConditionValue& value : condition_values(scenario, &Condition::past_values)) {
    if (std::ranges::count(pasts_, value, &Past::value) == 0)
      pasts_.push_back({std::move(value), {}});
  }
  for (const Step& step : scenario.steps) {
    const OnNodes* const on = nodes_of(step.action);
    if (on != nullptr && is_random_word(on->as)) redefined_.emplace(on->as, place_of(step));
    if (step.round == 0) continue;
    if (on != nullptr) stage_.names[on->as].reserve(step.round);
    for (Past& past : pasts_) {
      if (past.value.at == step.name) past.then.reserve(step.round);
    }
  }
}

void Script::start() {
  for (std::size_t i = 0; i < scenario_.steps.size(); ++i) {
    if (i == 0 || scenario_.steps[i].trigger == Trigger::kAt) arm(i);
  }
}

void Script::arm_added() {
  ran_.emplace_back();
  arm(ran_.size() - 1);
  settled_roles_.reset();
}

void Script::arm(std::size_t step) {
  const Step& armed = scenario_.steps[step];
  switch (armed.trigger) {
    case Trigger::kAt:
      timed_.emplace(std::max(Instant() + armed.time.value(), world_.now()), step);
      return;
    case Trigger::kAfter:
      timed_.emplace(world_.now() + armed.time.value(), step);
      return;
    case Trigger::kWhen:
      polled_.push_back(step);
      return;
    case Trigger::kOnMessage:
    case Trigger::kOnDisk:
      rules_.push_back(take_rule(step));
      aim_rules();
      armed.trigger == Trigger::kOnDisk ? world_.watch_disks(this) : world_.intercept(this);
      return;
  }
  VESPER_UNREACHABLE();
}

void Script::arm_early(std::size_t step) {
  if (step >= listed_ || !follows_sender(scenario_, step) ||
      scenario_.steps[step].message.same_instant == false)
    return;
  rules_.push_back({.step = step, .is_early = true});
  world_.intercept(this);
}

Script::Rule Script::take_rule(std::size_t step) {
  const auto early = std::ranges::find_if(
      rules_, [&](const Rule& each) { return each.step == step && each.is_early; });
  if (early == rules_.end()) return {.step = step};
  const Rule rule{.step = step, .seen = early->seen, .spent = early->spent};
  rules_.erase(early);
  return rule;
}

void Script::mark_done(std::size_t step) {
  if (std::holds_alternative<actions::ByClient>(scenario_.steps[step].action) &&
      !stage_.clients->is_done(step))
    return awaited_.push_back(step);
  const auto rest = stage_.unfinished.find(step);
  if (rest != stage_.unfinished.end() && !rest->second()) return awaited_.push_back(step);
  ran_[step] = changed_at_ = world_.now();
  if (!skipped_.contains(step)) history_.push_back(step);
  const std::size_t next = step + 1;
  if (next < listed_ && scenario_.steps[next].trigger != Trigger::kAt) arm(next);
}

bool Script::waits_for_roles(const Step& step) const {
  const bool remembers = !step.name.empty() && !pasts_.empty();
  return step.trigger != Trigger::kWhen && !remembers && !waits_for_state(step.action);
}

void Script::run_steps() {
  stage_.has_sought_state = false;
  if (stage_.next_ending() <= world_.now()) changed_at_ = world_.now();
  stage_.end_due_faults();
  for (const std::size_t step : std::exchange(awaited_, {})) mark_done(step);
  while (!timed_.empty() && timed_.begin()->first <= world_.now()) {
    polled_.push_back(timed_.extract(timed_.begin()).value().second);
  }
  if (!triggered_.empty()) run_triggered();
  run_triggered_by_steps();
  // A step may make others due at once, so start again until none can run.
  for (std::size_t i = 0; i < polled_.size();) {
    const std::size_t index = polled_[i];
    const Step& step = scenario_.steps[index];
    const bool due = step.trigger != Trigger::kWhen || step.when.holds(in_round(step.round));
    if (!due || !run(step)) {
      ++i;
      continue;
    }
    polled_.erase(polled_.begin() + static_cast<std::ptrdiff_t>(i));
    if (std::exchange(gives_up_optional_, false)) {
      std::erase_if(polled_, [&](std::size_t waiting) { return yields_to_calm(waiting); });
    }
    mark_done(index);
    run_triggered_by_steps();
    i = 0;
  }
  const auto can_rest = [this](std::size_t step) { return waits_for_roles(scenario_.steps[step]); };
  const bool is_settled = awaited_.empty() && !stage_.has_sought_state &&
                          std::all_of(polled_.begin(), polled_.end(), can_rest);
  settled_roles_ = is_settled ? std::optional(roles_version()) : std::nullopt;
  if (rules_.empty()) return;
  std::erase_if(rules_, [](const Rule& r) { return r.spent; });
  aim_rules();
  if (stage_.has_sought_state) settled_roles_.reset();
  if (!rules_.empty()) return;
  world_.intercept(nullptr);
  world_.watch_disks(nullptr);
}

void Script::run_triggered() {
  const std::vector<Triggered> triggered = std::exchange(triggered_, {});
  for (const Triggered& one : triggered) {
    const Step& step = scenario_.steps[one.step];
    if (step.trigger == Trigger::kOnDisk) {
      stage_.names["writer"].set(step.round, one.sender);
    } else {
      stage_.names["sender"].set(step.round, one.sender);
      stage_.names["receiver"].set(step.round, one.receiver);
    }
    // Run it now, while "sender" means the sender of this message. It waits only if it cannot run.
    if (decides_on_messages(step.action)) {
      remember(step);
      mark_done(one.step);
    } else if (run(step)) {
      mark_done(one.step);
    } else {
      polled_.push_back(one.step);
    }
  }
}

// Without `same_instant`, a step that another step's message triggers runs after the next event.
void Script::run_triggered_by_steps() {
  const auto is_urgent = [this](const Triggered& one) {
    return scenario_.steps[one.step].message.same_instant == true;
  };
  while (std::ranges::any_of(triggered_, is_urgent)) run_triggered();
}

// A rule counts from the first message that it decides on.
bool Script::has_disturbing_rule() const {
  return std::any_of(rules_.begin(), rules_.end(), [this](const Rule& rule) {
    const Step& step = scenario_.steps[rule.step];
    return decides_on_messages(step.action) && rule.seen >= step.message.nth;
  });
}

Instant Script::last_change() const {
  // A `for` such as "24h" means for good, and nobody wants to wait for its end.
  constexpr Duration kLongestOverrun = Duration::seconds(300);
  const Instant horizon = std::max(changed_at_, Instant() + scenario_.duration) + kLongestOverrun;
  Instant last = changed_at_;
  for (const auto& [fault, ending] : stage_.endings) {
    if (ending.at <= horizon) last = std::max(last, ending.at);
  }
  return last;
}

// The rounds of a repeated step go on. An episode of [nemesis] may have rounds too, but they follow
// an optional step without one.
bool Script::yields_to_calm(std::size_t step) const {
  for (std::size_t i = step; is_optional(step); --i) {
    const Step& earlier = scenario_.steps[i];
    if (earlier.round == 0 && is_optional(i)) return true;
    if (i == 0 || earlier.trigger == Trigger::kAt) break;
  }
  return false;
}

std::optional<Instant> Script::last_required_at() const {
  std::optional<Instant> last;
  for (const auto& [due, step] : timed_) {
    // A required step may follow optional ones.
    std::size_t next = step;
    while (is_optional(next) && next + 1 < listed_ &&
           scenario_.steps[next + 1].trigger != Trigger::kAt)
      ++next;
    if (!is_optional(next)) last = due;
  }
  return last;
}

void Script::drop_optional_times() {
  const Instant needed = last_required_at().value_or(Instant());
  std::erase_if(timed_, [&](const auto& timed) {
    return timed.first > needed && scenario_.steps[timed.second].trigger == Trigger::kAt;
  });
}

const Step* Script::first_not_run() const {
  for (std::size_t i = 0; i < scenario_.steps.size(); ++i) {
    if (!ran_[i] && !scenario_.steps[i].optional) return &scenario_.steps[i];
  }
  return nullptr;
}

bool Script::is_awaited(const Step& step) const {
  return std::find(awaited_.begin(), awaited_.end(), place_of(step)) != awaited_.end();
}

bool Script::is_overdue(std::size_t step) const {
  return scenario_.steps[step].trigger != Trigger::kWhen && std::ranges::count(polled_, step) != 0;
}

std::vector<std::uint64_t> Script::steps_to_come() const {
  std::set<std::size_t> waiting(polled_.begin(), polled_.end());
  waiting.insert(awaited_.begin(), awaited_.end());
  for (const Rule& rule : rules_) waiting.insert(rule.step);
  for (const Triggered& each : triggered_) waiting.insert(each.step);
  std::vector<std::uint64_t> later;
  for (std::size_t step = 0; step < listed_; ++step) {
    if (!ran_[step] && !waiting.contains(step)) later.push_back(step);
  }
  return later;
}

std::optional<ChosenStep> Script::with_present_nodes(const Step& step) const {
  GivenNames given;
  for (const auto& [word, place] : redefined_) {
    if (place < place_of(step)) given.insert(word);
  }
  return with_nodes_chosen(step, Roster::of(stage_, step.round), given);
}

std::string Script::why_not_run(const Step& step) const {
  const std::size_t place = place_of(step);
  if (is_awaited(step)) return "it has no answer at the end of the run";
  if (std::find(polled_.begin(), polled_.end(), place) != polled_.end()) return why_waiting(step);
  for (const auto& [due, each] : timed_) {
    if (each != place) continue;
    return fmt::format("it is due only at {}", format_duration(due - Instant()));
  }
  for (const Rule& rule : rules_) {
    if (rule.step != place) continue;
    const bool is_disk = step.trigger == Trigger::kOnDisk;
    const char* const advice = passed_over_.contains(place)
                                   ? "; to count the messages sent during the previous step, set "
                                     "same_instant = true in its on_message"
                                   : "";
    return fmt::format("it waits for matching {} number {}, and there were {}{}",
                       is_disk ? "disk operation" : "message",
                       is_disk ? step.disk.nth : step.message.nth, rule.seen, advice);
  }
  if (place == 0 || ran_[place - 1]) return "a calm has cancelled it";
  std::size_t first = place - 1;
  while (first > 0 && !ran_[first - 1] && scenario_.steps[first].trigger != Trigger::kAt) --first;
  return fmt::format("it follows the optional step in line {}: {}",
                     scenario_.steps[first].line.value, why_not_run(scenario_.steps[first]));
}

std::string Script::why_waiting(const Step& step) const {
  if (step.trigger == Trigger::kWhen && !step.when.holds(in_round(step.round)))
    return fmt::format("it waits for \"{}\", and at the end {}", step.when.text(),
                       step.when.values(in_round(step.round)));
  const std::optional<ChosenStep> chosen =
      step.order.empty() ? ChosenStep{step} : with_present_nodes(step);
  if (!chosen) return "too few members are left for its random words";
  MissingNode missing{stage_, step.round, {}};
  std::visit([&](auto each) { each.keys(missing); }, chosen->step.action);
  if (!missing.name.empty()) return fmt::format("no node is \"{}\"", missing.name);
  return obstacle_of(step.action, stage_, place_of(step));
}

// --- Messages ---

void Script::aim(Rule& rule) const {
  // The previous step may have its message, and has not named its ends yet.
  const auto previous = std::ranges::find(triggered_, rule.step - 1, &Triggered::step);
  const auto node_of = [&](const Selector& selector) -> std::optional<NodeId> {
    if (previous != triggered_.end() && selector.name == "sender") return previous->sender;
    if (previous != triggered_.end() && selector.name == "receiver") return previous->receiver;
    return stage_.find(selector, scenario_.steps[rule.step].round);
  };
  const auto matched_by = [&](std::span<const Selector> selectors) {
    std::bitset<limits::kNodes> nodes;
    for (const Selector& each : selectors) {
      if (const std::optional<NodeId> node = node_of(each)) nodes.set(node->value());
    }
    return selectors.empty() ? ~nodes : nodes;
  };
  const Step& listed = scenario_.steps[rule.step];
  const std::optional<ChosenStep> chosen =
      listed.order.empty() ? std::nullopt : with_present_nodes(listed);
  const Step& step = chosen ? chosen->step : listed;
  rule.from = step.disk.node ? matched_by({&*step.disk.node, 1}) : matched_by(step.message.from);
  rule.to = matched_by(step.message.to);
}

void Script::aim_rules() {
  for (Rule& rule : rules_) aim(rule);
}

Fate Script::fate_of(std::size_t step, std::uint64_t count) const {
  const Action& action = scenario_.steps[step].action;
  if (!decides_on_messages(action)) return {};
  const DrawKey key{.purpose = Purpose::kMessageDelay, .a = step, .b = count};
  return decide(action, RandomStream(Random(scenario_.seed), key));
}

// Other actions ask the guard when they run. These take effect at once, during the event.
bool Script::must_spare(const Step& step, const node::Frame& frame) const {
  if (!step.keep_quorum) return false;
  if (is_mid_turn(step)) return !leaves_quorum(world_, {.nodes = {frame.from}});
  return decides_on_messages(step.action) &&
         !leaves_quorum(world_, {.links = {{frame.from, frame.to}}});
}

Fate Script::on_frame(const node::Frame& frame) {
  Fate fate;
  bool ends_turn = false;
  const std::size_t triggered_before = triggered_.size();
  for (Rule& rule : rules_) {
    const Step& step = scenario_.steps[rule.step];
    const MessageMatch& match = step.message;
    if (rule.spent || step.trigger != Trigger::kOnMessage) continue;
    if (!is_of_type(frame.body, match.type)) continue;
    if (rule.is_early) aim(rule);
    if (!rule.from[frame.from.value()] || !rule.to[frame.to.value()]) continue;
    if (must_spare(step, frame)) continue;
    if (rule.is_early && !match.same_instant.has_value()) {
      passed_over_.insert(rule.step);
      continue;
    }
    ++rule.seen;
    if (rule.seen < match.nth) continue;
    if (rule.seen == match.nth) {
      triggered_.push_back({.step = rule.step, .sender = frame.from, .receiver = frame.to});
      ends_turn = ends_turn || is_mid_turn(step);
    }
    rule.spent = rule.seen + 1 >= match.nth + match.count;
    if (rule.spent) settled_roles_.reset();
    if (fate.kind != Fate::Kind::kSend) continue;
    fate = fate_of(rule.step, rule.seen - match.nth);
    if (fate.kind != Fate::Kind::kDelay || fate.delay > Duration()) deciders_.insert(rule.step);
  }
  for (const Triggered& one : std::span(triggered_).subspan(triggered_before)) {
    if (decides_on_messages(scenario_.steps[one.step].action)) arm_early(one.step + 1);
  }
  fate.ends_turn = ends_turn;
  return fate;
}

DiskStop Script::on_disk_op(NodeId node, storage::DiskLane lane, const storage::DiskOp& op) {
  for (Rule& rule : rules_) {
    const Step& step = scenario_.steps[rule.step];
    const DiskMatch& match = step.disk;
    if (rule.spent || step.trigger != Trigger::kOnDisk) continue;
    if (!rule.from[node.value()]) continue;
    if (!match.op.empty() && match.op != kDiskOps[op.index()]) continue;
    if (match.lane && *match.lane != lane) continue;
    if (step.keep_quorum && !leaves_quorum(world_, {.nodes = {node}})) continue;
    if (++rule.seen < match.nth) continue;
    rule.spent = true;
    triggered_.push_back({.step = rule.step, .sender = node, .receiver = node});
    return match.after ? DiskStop::kAfter : DiskStop::kBefore;
  }
  return DiskStop::kNone;
}

// --- Values for conditions ---

std::optional<std::uint64_t> Script::field(NodeId node, const Field& field) const {
  if (!world_.is_up(node) || world_.has_stopped(node))
    return field.name == "up" ? std::optional<std::uint64_t>(0) : std::nullopt;
  if (field.of_store == nullptr) return field.value(world_.view(node));
  const kv::StateMachine* const machine = world_.node(node).machine();
  if (machine == nullptr) return std::nullopt;
  return static_cast<std::uint64_t>(field.of_store(machine->store()));
}

std::optional<std::uint64_t> Script::stored(Stored what, const std::string& name) const {
  if (what == Stored::kLease) {
    const std::optional<kv::LeaseId> lease = stage_.clients->lease(name);
    return lease && model_->has_lease(*lease) ? std::optional<std::uint64_t>(1) : std::nullopt;
  }
  if (what == Stored::kCount) {
    return keys_ ? keys_->count(name)
                 : model_->find({name, KeySource::end_of(name)}, model_->now().revision).size();
  }
  const std::vector<kv::KeyValue> found =
      keys_ ? keys_->find(name) : model_->find({name, {}}, model_->now().revision);
  if (found.empty()) return std::nullopt;
  const kv::KeyValue& key = found.front();
  // A negative value becomes its two's complement.
  if (what == Stored::kValue) return parse_integer<std::int64_t>(key.value);
  return static_cast<std::uint64_t>(what == Stored::kCreated    ? key.created
                                    : what == Stored::kModified ? key.revision
                                                                : key.version);
}

std::uint64_t Script::counter(const Counter& counter) const {
  if (counter.count != nullptr) return world_.counts().*counter.count;
  if (counter.measure)
    return static_cast<std::uint64_t>(meter_->value(*counter.measure, world_.now()).nanoseconds());
  if (counter.name == "version") return lowest_version(world_).value();
  std::uint64_t count = 0;
  for (std::uint32_t i = 0; i < world_.config().all_nodes(); ++i) {
    if (!world_.is_up(NodeId(i)) || world_.has_stopped(NodeId(i))) continue;
    const bool leads = world_.view(NodeId(i)).role == node::Role::kLeader;
    if (counter.name == "running" || leads) ++count;
  }
  return count;
}

std::optional<std::uint64_t> Script::InRound::past(const ConditionValue& value) const {
  const auto asked = std::ranges::find(script_.pasts_, value, &Past::value);
  VESPER_CHECK(asked != script_.pasts_.end());
  return asked->then.in(round_);
}

// --- Steps ---

// Stores the values that conditions use from this step. A waiting step stores them at each try.
void Script::remember(const Step& step) {
  if (step.name.empty()) return;
  for (Past& past : pasts_) {
    if (past.value.at == step.name)
      past.then.set(step.round, evaluate_now(past.value, in_round(step.round)));
  }
}

bool Script::run(const Step& step) {
  if (step.order.empty()) return run(step, step.action);
  std::optional<ChosenStep> chosen = with_present_nodes(step);
  if (!chosen || !run(step, chosen_[place_of(step)] = std::move(chosen->step.action))) return false;
  if (chosen->lacks_nodes) short_of_nodes_.insert(place_of(step));
  return true;
}

bool Script::run(const Step& step, const Action& action) {
  stage_.round = step.round;
  remember(step);
  if (std::holds_alternative<actions::Calm>(action)) give_up_optional();
  std::vector<NodeId> nodes;
  if (const OnNodes* on = nodes_of(action)) {
    auto found = stage_.find_all(on->nodes);
    if (!found) return false;
    nodes = std::move(*found);
    // Before the step takes effect: "leader" is the node that leads now.
    if (!on->as.empty() && !nodes.empty()) stage_.names[on->as].set(step.round, nodes.front());
    remember(step);
  }
  const bool has_struck = is_mid_turn(step) || step.trigger == Trigger::kOnDisk;
  if (step.keep_quorum && !has_struck && is_fault(action) &&
      !leaves_quorum(world_, harm_of(action, stage_, nodes))) {
    skipped_.insert(place_of(step));
    return true;
  }
  stage_.is_optional = step.optional;
  stage_.step = place_of(step);
  stage_.step_name = step.name;
  stage_.until = step.lasts ? std::optional(world_.now() + step.lasts->value()) : std::nullopt;
  stage_.is_idle = false;
  if (watcher_ != nullptr) watcher_->before_step(stage_, action, nodes);
  arm_early(stage_.step + 1);
  if (!carry_out(action, stage_, nodes)) {
    take_rule(stage_.step + 1);
    return false;
  }
  if (watcher_ != nullptr) watcher_->after_step(stage_);
  return true;
}

void Script::give_up_optional() {
  std::erase_if(timed_, [&](const auto& timed) {
    return scenario_.steps[timed.second].trigger != Trigger::kAt && yields_to_calm(timed.second);
  });
  std::erase_if(awaited_, [&](std::size_t step) {
    return stage_.unfinished.contains(step) && is_optional(step) && is_optional(step + 1);
  });
  // run_steps is going through polled_ now, and removes them itself.
  gives_up_optional_ = true;
  for (Rule& rule : rules_)
    rule.spent = rule.spent || (!rule.is_early && yields_to_calm(rule.step));
}

void Script::stop_crashing() {
  stage_.admin.restart_in_turn({}, {});
  std::erase_if(rules_, [&](const Rule& rule) {
    const Step& step = scenario_.steps[rule.step];
    return step.trigger == Trigger::kOnDisk || is_mid_turn(step);
  });
}

}  // namespace vesper::sim
