#include "core/service/service.h"

#include "core/raft/raft.h"
#include "core/service/handlers.h"

namespace vesper::service {

// A node counts as starting for at most the time to form a cluster, plus this many election
// timeouts.
constexpr int kStartElections = 3;
// A node that must not bootstrap listens for ever, but its start ends.
constexpr std::int64_t kStartIntervalsMax = 100;
constexpr FixedWait kShedInterval{WaitKind::kPressure, Duration::milliseconds(10)};

Service::Service(const Config& config, const node::NodeConfig& node_config,
                 const Environment& environment)
    : start_time_(node_config.hello_interval *
                      std::min(node_config.listen_intervals + 1, kStartIntervalsMax) +
                  node_config.raft.election_timeout_max * kStartElections),
      plan_(node_config.store.memory_limit),
      results_(environment.clock, plan_, node_config.raft.waits),
      timers_(environment.clock),
      budgets_(node_config.waiting_requests_max, config.stream_bytes),
      node_(environment.replica),
      authenticator_(environment, config),
      fitness_(environment.replica, node_, timers_, node_config.raft),
      context_{config,
               node_config.store,
               node_config.raft.waits,
               node_config.raft.election_timeout_min,
               phase_,
               led_at_,
               environment.replica,
               node_,
               environment.peers,
               environment.crypto,
               timers_,
               budgets_,
               authenticator_,
               fitness_,
               winners_,
               std::make_shared<EventCache>(EventCache{plan_.buffers() / 4})} {}

// --- Calls ---

CallId Service::open(Request request, CallOptions options, std::unique_ptr<Responder> responder) {
  const CallId id = last_call_ = last_call_.next();
  Opening opening{context_, std::move(options), std::move(responder),
                  [this, id] { VESPER_CHECK(calls_.erase(id) == 1); },
                  std::holds_alternative<OpenWatchStream>(request) ||
                      std::holds_alternative<Campaign>(request) ||
                      std::holds_alternative<GetLeader>(request)};
  const SharedHandler handler = std::visit(
      [&](auto&& each) {
        return handler_for(std::move(opening), std::forward<decltype(each)>(each));
      },
      std::move(request));
  calls_.emplace_hint(calls_.end(), id, handler);
  node_.has_stopped() ? handler->on_stop() : handler->start();
  return id;
}

SharedHandler Service::find(CallId id) const {
  const auto found = calls_.find(id);
  return found == calls_.end() ? nullptr : found->second;
}

void Service::on_message(CallId id, const Message& message) {
  if (const auto handler = find(id)) handler->on_message(message);
}

void Service::on_half_close(CallId id) {
  if (const auto handler = find(id)) handler->on_half_close();
}

void Service::on_written(CallId id) {
  if (const auto handler = find(id)) handler->on_written();
}

void Service::cancel(CallId id) {
  if (const auto handler = find(id)) handler->cancel();
}

std::optional<std::string> Service::user_of(const Credentials& credentials) {
  const auto caller = authenticator_.admit_now(credentials, Need::kUser);
  if (!caller) return std::nullopt;
  return authenticator_.users().is_enabled() ? caller->user : std::string();
}

// --- The life of the node ---

void Service::start() {
  phase_ends_ = timers_.now() + start_time_;
  led_at_ = timers_.now();
}

bool Service::is_ready() const {
  const node::NodeView& view = context_.replica.view();
  if (!view.leader || !view.is_current || view.applied < view.commit) return false;
  // A follower may hear of its leader before it learns the commit index.
  return context_.replica.raft()->log().term_at(view.commit) == view.term;
}

void Service::run() {
  const raft::Raft* const raft = context_.replica.raft();
  if (raft != nullptr && raft->leader() && !context_.replica.is_stranded()) led_at_ = timers_.now();
  if (phase_ == Phase::kStarting && (timers_.now() >= phase_ends_ || is_ready()))
    phase_ = Phase::kServing;
  node_.run();
  if (fitness_.run()) {
    for (const auto& [id, handler] : std::map(calls_)) handler->follow_fitness();
  }
  timers_.run();
  report_pressure();
  if (!is_prepare_due()) return;
  is_prepared_ = true;
  node_.ask(node::PrepareStop(), [](const node::Answer&) {});
}

UnreadResults::Freed Service::freed() const {
  const kv::Store* const store = context_.replica.store();
  if (store == nullptr) return {};
  const bool is_empty = store->memory() == 0 && store->keys().changes().empty();
  return {context_.replica.view().restored, is_empty, store->keys().freed_memory()};
}

// Needs no timer, because the node's heartbeats cause enough calls of run().
void Service::report_pressure() {
  constexpr FixedWait kInterval{WaitKind::kPressure, Duration::milliseconds(250)};
  constexpr std::uint64_t kPrecision = std::uint64_t{4} << 20;
  const auto measure = context_.config.measure_fragmentation;
  node::MemoryPressure current = results_.empty() ? node::MemoryPressure() : pressure_;
  if (!results_.empty() && timers_.now() >= shed_at_ && context_.replica.store()) {
    shed_at_ = timers_.now() + context_.waits.of(kShedInterval);
    current = results_.limit(freed(), context_.replica.store()->keys(), context_.replica.memory());
  }
  current.has_unread_replies = results_.is_full();
  current.fragmentation = pressure_.fragmentation;
  if (measure != nullptr && timers_.now() >= measure_at_ && context_.replica.store()) {
    measure_at_ = timers_.now() + context_.waits.of(kInterval);
    current.fragmentation = measure() / kPrecision * kPrecision;
  }
  if (std::exchange(pressure_, current) != current && !node_.has_stopped()) node_.report(current);
}

Instant Service::next_deadline() const {
  if (node_.has_due() || pressure_.has_unread_replies != results_.is_full() || is_prepare_due())
    return timers_.now();
  return std::min(timers_.next_deadline(), is_draining() ? phase_ends_ : Instant::never());
}

void Service::drain() {
  if (std::exchange(phase_, Phase::kDraining) == Phase::kDraining) return;
  phase_ends_ = timers_.now() + context_.waits.of(WaitKind::kDrain, context_.config.drain_time);
  for (const auto& [id, handler] : std::map(calls_)) handler->on_drain();
  // A leader transfers leadership, so that the other members need not wait for an election timeout.
  // The empty callback makes the stop wait for the transfer's answer.
  if (context_.replica.view().role == node::Role::kLeader)
    node_.ask(node::MoveLeader{.to = {}, .is_stopping = true}, [](const node::Answer&) {});
}

// PrepareStop is the last step of a graceful stop, because the node applies no entries while it
// prepares.
bool Service::is_prepare_due() const {
  return is_draining() && !is_prepared_ && calls_.empty() && node_.size() == 0;
}

bool Service::may_exit(bool is_sending) const {
  const bool is_idle = is_prepared_ && calls_.empty() && node_.size() == 0 && !is_sending;
  return is_draining() && (is_idle || timers_.now() >= phase_ends_);
}

void Service::stop() {
  node_.stop();
  authenticator_.stop();
  for (const auto& [id, handler] : std::map(calls_)) handler->on_stop();
  VESPER_CHECK(usage() == Usage());
}

}  // namespace vesper::service
