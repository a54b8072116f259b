#include "core/node/link_health.h"

#include <algorithm>

namespace vesper::node {

namespace {

constexpr std::uint64_t kSamplesBeforeQuestion = 4;
constexpr std::uint64_t kSamplesBetweenQuestions = 8;
constexpr int kPingsOfTrial = 3;
// Both are multiples of the limit.
constexpr std::int64_t kLongestDrain = 16;
constexpr std::int64_t kBetweenDrains = 32;
// A drain does not stop what followers forward. More than this in each sample may fill a link.
constexpr std::size_t kLightForwarding = std::size_t{64} * 1024;

std::uint64_t probe_id(Instant sent_at) {
  return static_cast<std::uint64_t>(sent_at.nanoseconds());
}

}  // namespace

// With slower commits, the leader refuses writes (appender.cc).
LinkHealth::LinkHealth(const Inputs& inputs)
    : in_(inputs),
      limit_(std::max(in_.request_timeout * 3 / 4, in_.raft.config().election_timeout_min)) {}

void LinkHealth::on_probe(NodeId from, const LinkProbe& probe, Instant now) {
  switch (probe.step) {
    case LinkProbe::Step::kAsk:
      if (from != in_.raft.leader() || in_.raft.doubt() || in_.disk_health.is_disk_full()) return;
      trial_ = Trial{.leader = from, .question = probe};
      return ping(now);
    case LinkProbe::Step::kPing:
      return in_.peers.send_frame(from, LinkProbe{LinkProbe::Step::kPong, probe.id});
    case LinkProbe::Step::kPong:
      return on_pong(from, probe.id, now);
    case LinkProbe::Step::kOffer:
      return on_offer(from, probe.id, now);
  }
}

void LinkHealth::tell_voters(const LinkProbe& probe) {
  const raft::Configuration& members = in_.raft.configuration();
  for (const raft::Member& each : members.members()) {
    if (each.id != in_.raft.id() && members.is_voter(each.id)) in_.peers.send_frame(each.id, probe);
  }
}

// --- The leader ---

void LinkHealth::run_turn(Instant now) {
  const raft::Raft& raft = in_.raft;
  if (!raft.is_leader()) return;
  if (!leads()) leading_ = Leading{raft.term(), now, now, {.due = now}, {}};
  Sample& sample = leading_->sample;
  // A late turn says nothing about the links.
  const Duration gap = now - std::exchange(leading_->last_turn, now);
  const Duration lateness = std::max(gap - raft.config().heartbeat_interval, Duration());
  sample.due = sample.due + lateness;
  if (is_draining(now)) drain(now, lateness);
  if (now < sample.due) return;
  if (raft.is_confirmed_by(raft.configuration(), sample.round)) {
    leading_->slowness = {};
  } else if (in_.machine.version() >= kVersion4) {
    on_late_sample(now);
  }
  sample = {std::get<raft::Leader>(raft.role()).last_round, now + limit_};
}

void LinkHealth::on_late_sample(Instant now) {
  Slowness& slow = leading_->slowness;
  slow.forwarded_bytes -= std::min(slow.forwarded_bytes, kLightForwarding);
  const bool may_ask = ++slow.samples % kSamplesBetweenQuestions == kSamplesBeforeQuestion;
  if (may_ask && now >= leading_->rests_until && slow.forwarded_bytes == 0) {
    slow.question = probe_id(now);
    tell_voters({LinkProbe::Step::kAsk, *slow.question, limit_ * 2 / 3});
  }
}

void LinkHealth::on_offer(NodeId from, std::uint64_t question, Instant now) {
  if (!leads() || leading_->slowness.question != question) return;
  VESPER_CHECK(!is_draining(now));
  leading_->slowness.question.reset();
  leading_->slowness.drain = Drain{from, now + limit_ * kLongestDrain};
  leading_->rests_until = now + limit_ * kBetweenDrains;
}

// Times heartbeats on empty links. They may have queued up beside the data, and that queue outlasts
// it. So a round trip counts only if it is no shorter than the one before.
void LinkHealth::drain(Instant now, Duration lateness) {
  raft::Raft& raft = in_.raft;
  Drain& own = *leading_->slowness.drain;
  const Round newest = std::get<raft::Leader>(raft.role()).last_round;
  const bool is_just_sent = std::exchange(own.newest, newest) != newest;
  if (!is_unloaded(now)) return own.timed.reset();
  if (!own.timed && is_just_sent) own.timed = Sample{newest, now + limit_};
  if (!own.timed) return;
  own.timed->due = own.timed->due + lateness;
  if (!raft.is_confirmed_by(raft.configuration(), own.timed->round)) return;
  const Duration excess = now - std::exchange(own.timed, std::nullopt)->due;
  const std::optional<Duration> before = std::exchange(own.excess, excess);
  const bool is_slow = excess > Duration();
  if (is_slow && (!before || excess < *before - limit_ / 100)) return;
  if (is_slow && raft.transfer(now, own.successor).ok())
    in_.reporter.emit(HandsOver{own.successor, "this node's links are slow"});
  leading_->slowness.drain.reset();
}

void LinkHealth::on_traffic(const FrameBody& body) {
  if (!leading_) return;
  Slowness& slow = leading_->slowness;
  if (const auto* forward = std::get_if<Forward>(&body)) {
    slow.forwarded_bytes =
        std::min(slow.forwarded_bytes + forward->command.size(), 32 * kLightForwarding);
  }
  // Requests without entries may still be queued when all entries have arrived.
  const auto* message = std::get_if<raft::Message>(&body);
  if (slow.drain && message && std::holds_alternative<raft::AppendReply>(message->body))
    slow.drain->timed.reset();
}

// Keep-alives wait for a checkpoint that only removes deadlines.
bool LinkHealth::holds_back(ByteView command, Instant now) const {
  if (!is_draining(now)) return false;
  const auto checkpoint = kv::decode_lease_checkpoint(command);
  return !checkpoint || checkpoint->clock != Duration();
}

bool LinkHealth::is_draining(Instant now) const {
  return leads() && leading_->slowness.drain && now < leading_->slowness.drain->ends;
}

bool LinkHealth::is_unloaded(Instant now) const {
  const raft::Raft& raft = in_.raft;
  const auto receives = [&](const raft::Progress& each) {
    return each.member() != raft.id() && each.counts() && now - each.heard_at < limit_ &&
           each.match() < raft.log().last_index();
  };
  return leading_->slowness.forwarded_bytes <= kLightForwarding &&
         raft.commit() == raft.log().last_index() &&
         std::ranges::none_of(std::get<raft::Leader>(raft.role()).progress, receives);
}

// --- A voter ---

void LinkHealth::ping(Instant now) {
  trial_->pinged_at = now;
  trial_->answered = {in_.raft.id()};
  tell_voters({LinkProbe::Step::kPing, probe_id(now)});
}

void LinkHealth::on_pong(NodeId from, std::uint64_t id, Instant now) {
  if (!trial_ || id != probe_id(trial_->pinged_at)) return;
  if (now - trial_->pinged_at > trial_->question.within) return trial_.reset();
  trial_->answered.insert(from);
  const raft::Configuration& members = in_.raft.configuration();
  const auto has_answered = [&](std::size_t i) {
    return trial_->answered.contains(members.members()[i].id);
  };
  if (!raft::has_quorum(members, has_answered)) return;
  if (++trial_->passed < kPingsOfTrial) return ping(now);
  in_.peers.send_frame(trial_->leader, LinkProbe{LinkProbe::Step::kOffer, trial_->question.id});
  trial_.reset();
}

}  // namespace vesper::node
