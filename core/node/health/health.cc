#include "core/node/health/health.h"

namespace vesper::node {

Health::Health(const Inputs& inputs)
    : in_(inputs),
      commit_latency_({in_.raft, in_.freshness}),
      succession_({in_.raft, in_.wal, in_.disk_health, commit_latency_, in_.peers, in_.reporter}) {}

void Health::follow_role(Instant now) {
  const raft::Raft& raft = in_.raft;
  if (!raft.leader() || raft.is_leader()) {
    following_.reset();
  } else if (!following_ || following_->term != raft.term()) {
    following_.emplace(Following{raft.term(), Uplink(raft, in_.peers)});
  }
  if (!raft.is_leader() || !offered_at_) return;
  if (now - *offered_at_ < policy::kHandoverTime.in(in_.raft.config()))
    commit_latency_.begin_probation();
  offered_at_.reset();
}

void Health::run_turn(Instant now) {
  follow_role(now);
  for (const auto& [from, id] : std::exchange(pings_, {}))
    in_.peers.send_frame(from, LinkProbe{LinkProbe::Step::kPong, id});
  commit_latency_.run_turn(now);
  succession_.run_turn(now);
  if (in_.raft.is_leader()) tell_laggards(now);
  if (!following_) return;
  following_->commits.reach(in_.applied);
  following_->ailment = examine(now);
  following_->is_lagging = following_->commits.age(now) > policy::kLag.in(in_.raft.config());
}

// An AppendRequest carries the leader's commit index. So a follower can notice that it is behind
// before the leader's next kCommitted probe arrives.
void Health::on_message(const raft::Message& message, Instant now) {
  const auto* const append = std::get_if<raft::AppendRequest>(&message.body);
  if (following_ && append != nullptr && append->commit > in_.raft.log().last_index())
    following_->commits.note(append->commit, now);
}

void Health::on_forwarded(Workload forwarded, Instant now) {
  if (following_) following_->uplink.run_turn(forwarded, now);
}

void Health::on_probe(NodeId from, const LinkProbe& probe, Instant now) {
  using enum LinkProbe::Step;
  follow_role(now);
  const bool is_of_leader = following_ && from == in_.raft.leader();
  switch (probe.step) {
    case kAsk:
    case kAskForAll:
      if (is_of_leader) on_question(probe, now);
      return;
    case kPing:
    case kBulkPing:
      if (probe.id == SpeedCheck::kBallast) return;
      if (probe.within == Duration() || can_store_within(probe.within, now))
        pings_.emplace_back(from, probe.id);
      return;
    case kPong:
      if (!following_) return;
      following_->uplink.on_pong(from, probe.id, now);
      if (!is_of_leader && following_->speed_check &&
          following_->speed_check->on_pong(from, probe.id, now))
        offer(now);
      return;
    case kOffer:
      return succession_.on_offer(from, probe.id);
    case kComplaint:
      return commit_latency_.on_complaint({probe.within, probe.bytes}, now);
    case kCommitted:
      if (is_of_leader) following_->commits.note(Index(probe.id), now);
      return;
  }
}

// --- Running a speed check (speed_check.h) at the leader's request ---

void Health::on_question(const LinkProbe& question, Instant now) {
  std::optional<SpeedCheck>& speed_check = following_->speed_check;
  if (std::exchange(following_->question, question.id) == question.id) {
    if (speed_check) speed_check->has_passed() ? offer(now) : speed_check->repeat_lost_ping(now);
    return;
  }
  speed_check.reset();
  const auto needs =
      question.step == LinkProbe::Step::kAsk ? SpeedCheck::Needs::kQuorum : SpeedCheck::Needs::kAll;
  if (can_store_within(question.within, now))
    speed_check.emplace(in_.raft, in_.peers, Workload{question.within, question.bytes}, now, needs);
}

void Health::offer(Instant now) {
  offered_at_ = now;
  in_.peers.send_frame(*in_.raft.leader(),
                       LinkProbe{LinkProbe::Step::kOffer, following_->question});
}

// A voter takes part in a speed check only if its disk is fast enough, because a commit needs the
// disks of a quorum as well as the links.
bool Health::can_store_within(Duration time, Instant now) const {
  return !in_.raft.doubt() && in_.disk_health.writes_within(time, now);
}

// --- A sick follower ---

void Health::tell_laggards(Instant now) {
  const raft::Raft& raft = in_.raft;
  if (now < next_telling_) return;
  next_telling_ = now + policy::kTellLaggards.in(in_.raft.config());
  // Silent followers are told too: they may still receive, and must learn that they are behind.
  for (const raft::Progress& each : std::get<raft::Leader>(raft.role()).progress) {
    if (each.member() != raft.id() && each.match() < earlier_commit_)
      in_.peers.send_frame(each.member(),
                           LinkProbe{LinkProbe::Step::kCommitted, earlier_commit_.value()});
  }
  earlier_commit_ = raft.commit();
}

std::optional<Ailment> Health::examine(Instant now) const {
  const Duration tolerable = policy::kTolerableDelay.in(in_.raft.config());
  if (in_.applied < in_.raft.commit() && in_.disk_health.background_hangs(now))
    return Ailment::kDiskHangs;
  // A disk problem counts as an ailment only once the other members commit without this node. If
  // all disks are full, the members must keep serving, so that clients can delete keys.
  if (!following_->commits.empty()) {
    if (in_.disk_health.drops_entries(now)) return Ailment::kDiskFull;
    if (const auto of_disk = in_.disk_health.ailment(now)) return of_disk;
  }
  if (following_->commits.age(now) > tolerable) return Ailment::kBehind;
  if (following_->uplink.is_slower_than(tolerable, now)) return Ailment::kSlowUplink;
  return std::nullopt;
}

void Health::verify() const {
  commit_latency_.verify();
  succession_.verify();
  // Followers are told that this index is committed.
  VESPER_CHECK(earlier_commit_ <= in_.raft.commit());
  if (!following_) return;
  following_->uplink.verify();
  following_->commits.verify();
  if (following_->speed_check) following_->speed_check->verify();
}

}  // namespace vesper::node
