#include "core/node/context.h"

#include "core/snapshot/snapshots.h"

namespace vesper::node {

namespace {

// Ignored inputs are reported at most this often, because anybody can send anything.
constexpr Duration kIgnoredReportInterval = Duration::seconds(1);

}  // namespace

Context::Context(const NodeConfig& config, Environment environment)
    : config_(config),
      disk_(environment.disk),
      environment_{environment.clock,   environment.network,  disk_,
                   environment.clients, environment.observer, environment.random} {}

void Context::end_turn(Instant now) {
  outbox_.end_turn(stopped() ? Instant::never() : now);
  // Clients must not call back, so the list does not change in this loop.
  for (const auto& [request, answer] : answers_.list) {
    if (const auto* refusal = std::get_if<Overloaded>(&answer)) count_refusal(refusal->why, now);
    environment_.clients.answer(request, answer);
  }
  answers_.list.clear();
}

void Context::count_refusal(Overload why, Instant now) {
  constexpr Duration kReportInterval = Duration::seconds(10);
  const std::uint64_t count = ++reasons_.refusals.at(static_cast<std::size_t>(why));
  if (count > 1 && now - refusal_reported_at_ < kReportInterval) return;
  refusal_reported_at_ = now;
  emit(Refuses{why, count});
}

const NodeView& Context::view() {
  view_.id = config_.id;
  view_.cluster = identity_.cluster;
  view_.incarnation = identity_.incarnation;
  phase_->look(view_);
  if (stopped()) view_.phase = Phase::kStopped;
  return view_;
}

void Context::emit(EventBody body) {
  if (const auto* handover = std::get_if<HandsOver>(&body)) {
    handover_ = *handover;
    if (handover->why) ++reasons_.handovers.at(static_cast<std::size_t>(*handover->why));
  }
  if (const auto* snapshot = std::get_if<HasSnapshot>(&body))
    ++reasons_.snapshots.at(static_cast<std::size_t>(snapshot->why));
  environment_.observer.on_event({std::move(body), view()});
}

void Context::emit_configuration(Index index, const raft::Configuration& configuration) {
  environment_.observer.on_configuration(view(), index, configuration);
}

void Context::ignore(std::string why) {
  ++ignored_;
  const Instant now = environment_.clock.now();
  if (last_ignored_ && now - *last_ignored_ < kIgnoredReportInterval) return;
  last_ignored_ = now;
  emit(Ignored{.why = std::move(why), .count = ignored_});
}

void Context::stop(Error error) {
  VESPER_CHECK(!stopped());
  stop_reason_ = std::move(error);
  emit(Stopped{stop_reason_->message});
}

void Context::stop_for_good(const std::string& why) {
  leave_note({.why = why});
  stop({ErrorCode::kDiverged, why});
}

void Context::leave_note(const DivergenceNote& note) {
  environment_.disk.submit(
      {storage::DiskLane::kBackground,
       kSnapshotTickets,  // no snapshot batch uses this ticket; nobody waits for it
       write_divergence_note(note)});
}

void Context::send_frame(NodeId to, FrameBody body) {
  Frame frame{
      .incarnation = identity_.incarnation, .from = config_.id, .to = to, .body = std::move(body)};
  phase_->stamp(frame);
  scratch_.clear();
  encode_frame(frame, scratch_);
  outbox_.send(to, scratch_);
}

}  // namespace vesper::node
