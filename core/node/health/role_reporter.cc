#include "core/node/health/role_reporter.h"

#include "core/raft/raft.h"

namespace vesper::node {

RoleReporter::RoleReporter(const Inputs& inputs) : in_(inputs), reported_(state()) {}

RoleReporter::State RoleReporter::state() const {
  return {role_of(in_.raft), in_.raft.term(), in_.raft.leader()};
}

void RoleReporter::end_turn(Instant now) {
  notice_pause(now);
  last_turn_ = now;
  raft_deadline_ = in_.raft.next_deadline();
  if (state() == reported_) return;
  in_.reporter.emit(explain(now));
  reported_ = state();
  pause_.reset();
}

// An idle node takes no turns either, so only a missed deadline proves a pause. A delay of up to a
// third of an election timeout is common on a busy machine, and deposes no leader.
void RoleReporter::notice_pause(Instant now) {
  if (!last_turn_) return;
  VESPER_CHECK(*last_turn_ <= now);
  const raft::RaftConfig& config = in_.raft.config();
  // A node may first read old messages, and learn of an election only some turns later.
  if (pause_ && *last_turn_ - pause_->ended > config.election_timeout_max) pause_.reset();
  // The simulator may have stretched the round interval since the last turn.
  const Instant due = std::max(raft_deadline_, *last_turn_ + in_.raft.round_interval());
  if (now - due <= config.election_timeout_min / 3) return;
  const Duration length = now - *last_turn_;
  in_.reporter.emit(Paused{length});
  if (!pause_ || length >= pause_->length) pause_ = {length, now};
}

RoleChanged RoleReporter::explain(Instant now) const {
  using enum raft::RoleCause;
  // A turn may have several changes. The loss of the leader explains those that follow it.
  const bool has_lost_leader = reported_.leader && !in_.raft.is_leader();
  RoleChanged event{.why = has_lost_leader ? in_.raft.leader_loss() : in_.raft.role_change()};
  raft::RoleChange& why = event.why;
  if (why.cause == kHandedOver && in_.handover) {
    event.ailment = in_.handover->why;
    if (event.ailment) why.cause = kSick;
    if (in_.handover->is_stopping) why.cause = kStopping;
  }
  if (!pause_) return event;
  event.pause = pause_->length;
  // The peers are to blame only if they were silent for a whole timeout in which this node ran.
  const Duration since_pause = now - pause_->ended;
  const Duration listened = std::max(since_pause, why.silence - pause_->length);
  if (since_pause > why.silence || listened >= in_.raft.config().election_timeout_min) return event;
  why.silence = {};
  if (why.cause == kNoLeader || why.cause == kLeaderSilent || why.cause == kNoQuorum)
    why = {kPaused};
  return event;
}

void RoleReporter::verify() const {
  VESPER_CHECK(!pause_ || pause_->ended <= last_turn_);
  VESPER_CHECK(in_.raft.is_leader() ==
               (in_.raft.role_change().cause == raft::RoleCause::kElectionWon));
}

}  // namespace vesper::node
