#include "apps/vesper-sim/real/real_world.h"

#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "sim/check/liveness/reach.h"
#include "sim/scenario/text.h"

namespace vesper::app::real {

namespace {

using FaultKind = sim::ProcessFault::Kind;

constexpr Duration kServeInterval = Duration::microseconds(500);
// A longer lag than this, and than the shortest election timeout, distorts the scenario.
constexpr Duration kLagAllowed = Duration::milliseconds(300);

// Empty nodes first listen for an older cluster, for a few election timeouts.
Duration time_to_form(const sim::WorldConfig& config) {
  return Duration::seconds(60) + config.node.raft.election_timeout_max * 10;
}

}  // namespace

RealWorld::RealWorld(sim::WorldConfig world_config, sim::Observers world_observers,
                     ProcessSetup setup)
    : World(std::move(world_config), std::move(world_observers)),
      processes_(std::move(setup), ports_),
      nodes_(sim::all_machines(config())),
      known_(nodes_.size()) {}

std::string RealWorld::problem() const {
  if (!sockets_.problem().empty()) return sockets_.problem();
  if (pace_.longest_lag > std::max(kLagAllowed, config().node.raft.election_timeout_min)) {
    return fmt::format("this machine was too busy, and the run fell {} behind the scenario's times",
                       sim::rounded_time(pace_.longest_lag));
  }
  return processes_.problem().empty() ? failed_start_ : processes_.problem();
}

// --- Time ---

void RealWorld::serve_until(Instant reading) {
  sockets_.wait(std::min(reading, proxy_.forward()));
}

bool RealWorld::take_input(Instant next) {
  const Instant due = origin_ + (next - Instant());
  const std::uint64_t ended = calls_.ended();
  Instant reading = read_clock();
  // Events that are due go first, but must not keep the sockets waiting for long.
  while (calls_.ended() == ended && (reading < due || reading - served_at_ > kServeInterval)) {
    serve_until(due);
    reading = served_at_ = read_clock();
    advance_to(std::clamp(Instant() + (reading - origin_), now(), next));
    sockets_.serve();
  }
  pace_.longest_lag = std::max(pace_.longest_lag, reading - due);
  return calls_.ended() != ended;
}

// --- Processes ---

void RealWorld::start() {
  observers.tell<&sim::WorldObserver::on_world>(config());
  if (problem().empty()) await_cluster();
  origin_ = read_clock();
  pace_ = {};
  sample_again();
  direct_clients->on_start();
}

void RealWorld::await_cluster() {
  for (const NodeId node : nodes_) start_process(node);
  const Instant end = read_clock() + time_to_form(config());
  const auto has_formed = [this](NodeId node) { return view(node).phase == node::Phase::kRunning; };
  while (problem().empty() && !std::ranges::all_of(nodes_, has_formed)) {
    ask_for_views();
    for (const Instant next = read_clock() + kSampleInterval; read_clock() < next; sockets_.serve())
      serve_until(next);
    for (const NodeId node : nodes_) {
      if (const std::optional<int> status = processes_.poll_end(node))
        failed_start_ = "the cluster did not start: " + processes_.describe_end(node, *status);
    }
    if (read_clock() > end) failed_start_ = "the nodes did not form a cluster in time";
  }
}

void RealWorld::start_process(NodeId node) {
  sim::Machine& started = machine_of(node);
  WorldImpl::members[node.value()].has_begun = true;
  ++started.life;
  node::NodeConfig stand_in = config().node;
  stand_in.id = node;
  started.node = make_node(started, stand_in);
  started.is_starting = true;
  // Until its first sample, the process counts as a follower with what its last life has stored.
  const node::NodeView last = is_wiped(node) ? node::NodeView() : view(node);
  set_view(node, {.id = node,
                  .term = last.term,
                  .vote = last.vote,
                  .base = last.base,
                  .last = last.durable,
                  .snapshot = last.snapshot,
                  .durable = last.durable,
                  .is_voter = last.is_voter});
  note_roles_changed();
  processes_.start(node);
}

void RealWorld::forget_process(NodeId node) {
  calls_.abandon_all(node);
  std::erase_if(requests_, [this](const auto& each) { return !calls_.is_open(each.second); });
  known_[node.value()] = {.view = view(node)};
}

void RealWorld::crash(NodeId node, std::optional<sim::CrashLoss> loss) {
  look_for_end(node);
  processes_.signal(node, SIGKILL);
  forget_process(node);
  World::crash(node, loss);
}

void RealWorld::restart(NodeId node, FaultKind kind) {
  if (is_up(node)) return;
  tell(sim::ProcessFault{kind, node});
  start_process(node);
}

void RealWorld::pause(NodeId node) {
  if (is_up(node)) processes_.signal(node, SIGSTOP);
  known_[node.value()].asked_at.reset();
  World::pause(node);
}

void RealWorld::resume(NodeId node) {
  if (!is_paused(node)) return;
  processes_.signal(node, SIGCONT);
  machine_of(node).is_paused = false;
  note_roles_changed();
  tell(sim::ProcessFault{FaultKind::kResumed, node});
}

bool RealWorld::terminate(NodeId node, std::optional<Duration> down_for) {
  if (!is_up(node) || has_stopped(node)) return false;
  processes_.signal(node, SIGTERM);
  tell(sim::ProcessFault{FaultKind::kTerminated, node});
  machine_of(node).down_for = down_for;
  machine_of(node).terminated_life = life_of(node);
  return true;
}

void RealWorld::wipe(NodeId node, bool keeps_running, bool /*keeps_folders*/) {
  if (!keeps_running) crash(node, std::nullopt);
  processes_.wipe(node, is_up(node));
  World::wipe(node, true, false);
}

void RealWorld::look_for_end(NodeId node) {
  const std::optional<int> status = processes_.poll_end(node);
  if (!status || !is_up(node)) return;
  // SIGTERM itself ends a process that has only just begun.
  const bool is_graceful = *status == 0 || (WIFSIGNALED(*status) && WTERMSIG(*status) == SIGTERM);
  if (is_terminating(node) && is_graceful) {
    forget_process(node);
    return exit(node);
  }
  note_stop(node, WIFEXITED(*status), processes_.describe_end(node, *status));
}

// Only a node that has lost its files may refuse to go on.
void RealWorld::note_stop(NodeId node, bool may_have_cause, const std::string& how) {
  forget_process(node);
  machine_of(node).has_stopped = true;
  note_roles_changed();
  direct_clients->on_disconnect(node);
  if (!violation_ && !(may_have_cause && has_lost_files(node)))
    violation_ = {.invariant = "explained-stop", .detail = how};
}

// --- Samples ---

void RealWorld::sample_again() {
  for (const NodeId node : nodes_) look_for_end(node);
  ask_for_views();
  after(kSampleInterval, [this] { sample_again(); });
}

// The samples of a round count together, or else a new leader could appear beside the old one.
void RealWorld::ask_for_views() {
  publish_views();
  const auto is_awaited = [this](NodeId node) {
    return calls_.is_open(known_[node.value()].status_call) && !is_paused(node);
  };
  for (const NodeId node : nodes_) {
    Known& known = known_[node.value()];
    if (!is_up(node) || has_stopped(node)) continue;
    if (calls_.is_open(known.status_call)) {
      if (known.asked_at)
        pace_.longest_silence = std::max(pace_.longest_silence, now() - *known.asked_at);
      continue;
    }
    const bool should_answer = known.has_answered && !is_paused(node) && !is_terminating(node);
    known.asked_at = should_answer ? std::optional(now()) : std::nullopt;
    known.status_call =
        calls_.begin(node, {.target = "/status"}, [=, this, &known](const HttpOutcome& outcome) {
          known.sampled = sample_in(outcome);
          if (std::ranges::none_of(nodes_, is_awaited)) publish_views();
        });
  }
}

void RealWorld::publish_views() {
  for (const NodeId node : nodes_) {
    const std::optional<Sample> sampled = std::exchange(known_[node.value()].sampled, {});
    if (!sampled) continue;
    known_[node.value()].has_answered = true;
    pace_.longest_disk_wait = std::max(pace_.longest_disk_wait, sampled->disk_wait);
    if (sampled->view.role == node::Role::kLeader) pace_.sync_median = sampled->sync_median;
    set_view(node, sampled->view);
    if (sampled->view.phase == node::Phase::kStopped && !is_terminating(node))
      note_stop(node, true, name_of(node) + " has stopped itself. " + processes_.log_end(node));
  }
}

void RealWorld::set_view(NodeId node, const node::NodeView& next) {
  const node::NodeView last = std::exchange(known_[node.value()].view, next);
  if (last.role == next.role && last.term == next.term && last.leader == next.leader) return;
  machine_of(node).standing = {.role = next.role, .term = next.term};
  note_roles_changed();
  if (next.leader) led_terms_.insert(next.term);
  observers.tell<&sim::WorldObserver::on_node_event>(now(),
                                                     node::NodeEvent{node::RoleChanged{}, next});
}

// --- Requests ---

std::uint64_t RealWorld::send(NodeId to, const node::Request& request,
                              std::function<void(const node::Answer&)> then) {
  const HttpCall call = call_for(request);
  return calls_.begin(
      to, call, [this, target = call.target, then = std::move(then)](const HttpOutcome& outcome) {
        then(answer_in(outcome, target, ports_));
      });
}

void RealWorld::hand_request(NodeId to, RequestId id, const node::Request& request,
                             sim::OperationId /*operation*/) {
  requests_[id] = send(to, request, [this, id](const node::Answer& got) {
    requests_.erase(id);
    direct_clients->on_answer(id, got);
  });
}

void RealWorld::withdraw_request(RequestId id) {
  if (const auto request = requests_.extract(id)) calls_.abandon(request.mapped());
}

void RealWorld::ask(NodeId to, const node::Request& request,
                    std::function<void(const node::Answer&)> then) {
  send(to, request, std::move(then));
}

}  // namespace vesper::app::real
