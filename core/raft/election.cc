// Elections: the pre-vote round, the vote, becoming leader, and stepping down when the leader no
// longer hears a majority. The rule for granting a vote is in on_vote_request.
#include "core/raft/raft.h"

#include "core/raft/peer_view.h"

namespace vesper::raft {

// Dissertation section 4.2.3: a server that hears a live leader ignores vote requests, and so does
// that leader. But a request by transfer has "permission to disrupt the leader: it told me to".
bool Raft::must_ignore_vote_request(const MessageBody& body) const {
  const auto* vote = std::get_if<VoteRequest>(&body);
  if (vote != nullptr && vote->by_transfer) return false;
  if (is_leader() || now_ < withholds_votes_until_) return true;
  return heard_from_leader_ && now_ - *heard_from_leader_ < config_.election_timeout_min;
}

// Dissertation section 4.2.1: a learner "is not yet counted for majorities", and campaigns only in
// help_out. But "a server that is not part of its own latest configuration should still start new
// elections, as it might still be needed until the C_new entry is committed" (4.2.2): it may have
// the longest log. Its own vote counts only if the configuration counts it.
//
// Such a server may be needed if it is a voter in the configuration before the latest. That one is
// committed, because a leader appends a configuration only after the previous one is committed. So
// a node that is in neither has been removed for good. The configuration at `commit_` does not
// help: after a restart a node may not know how much of its log is committed.
bool Raft::may_campaign() const {
  if (configuration().is_voter(config_.id)) return true;
  const Index latest = configurations_.latest_index();
  return latest > commit_ && configurations_.at(latest.previous()).is_voter(config_.id);
}

void Raft::campaign() {
  // A node in doubt does not campaign: its log may lack committed entries (doubt.cc).
  if (doubt_) {
    become_follower(why_timed_out());
    reset_election_deadline();
    return;
  }
  // No message could be sent before the term and the vote are durable. A slow disk must not restart
  // the election over and over, whether this node voted for itself or for another one.
  if (barrier_is_up()) {
    if (!is_waiting_for_own_vote()) become_follower(why_timed_out());
    reset_election_deadline();
    return;
  }
  // Voters in doubt vote for this node in this term only, and a request may be lost, so ask again.
  // But not if a node has refused: then an intact majority may elect another leader.
  const auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate != nullptr && candidate->leads_anew && candidate->refused.empty()) {
    reset_election_deadline();
    return ask_for_votes(Cause::kLeadAnew);
  }
  start_pre_vote();
}

// Dissertation section 9.6: first ask whether this node could win. Asking changes no state.
void Raft::start_pre_vote() {
  std::vector<NodeId> votes;
  if (auto* before = std::get_if<Candidate>(&role_)) {
    votes = std::move(before->pre_vote ? before->votes : before->granted);
  }
  note_change(may_campaign() ? why_timed_out() : RoleChange{RoleCause::kLearnerNeeded});
  role_ = Candidate{.pre_vote = true, .granted = {}, .refused = {}, .votes = std::move(votes)};
  reset_election_deadline();
  for (const Member& member : configuration().members()) {
    if (member.id == config_.id || member.standing == Standing::kLearner) continue;
    send_now(member.id, term().next(), PreVoteRequest{log_.last()});
  }
  count_vote(config_.id, true);
}

// Paper section 5.2: "a follower increments its current term and transitions to candidate state".
// Its own vote counts, and its requests are sent, once term and vote are durable (see persisted).
void Raft::start_election(Cause cause) {
  VESPER_CHECK(!doubt_);
  durability_.set_hard_state({term().next(), config_.id});
  if (cause == Cause::kTimeout) note_change({RoleCause::kPreVoteWon});
  if (cause == Cause::kTransfer) note_change({RoleCause::kTakesOver, leader()});
  role_ = Candidate{.pre_vote = false, .granted = {}, .refused = {}};
  heard_from_leader_.reset();
  reset_election_deadline();
  ask_for_votes(cause);
}

void Raft::ask_for_votes(Cause cause) {
  for (const Member& member : configuration().members()) {
    if (member.id == config_.id || member.standing == Standing::kLearner) continue;
    send_after_durable(member.id, VoteRequest{.last_log = log_.last(),
                                              .by_transfer = cause != Cause::kTimeout,
                                              .leads_anew = cause == Cause::kLeadAnew});
  }
}

bool Raft::is_waiting_for_own_vote() const {
  const auto* candidate = std::get_if<Candidate>(&role_);
  return candidate != nullptr && !candidate->pre_vote && !has(candidate->granted, config_.id);
}

void Raft::become_leader() {
  VESPER_CHECK(hard_state().vote == config_.id);
  VESPER_CHECK(!barrier_is_up());

  Leader leader;
  leader.first_of_term = log_.last_index().next();
  leader.next_heartbeat = now_ + round_interval_;
  note_change({RoleCause::kElectionWon});
  role_ = std::move(leader);
  // Paper section 5.3: nextIndex starts just after the leader's last entry.
  rebuild_progress();
  // Dissertation section 6.4: a new leader appends a no-op, so that it soon knows what is
  // committed.
  append_to_log(Entry::make({term(), log_.last_index().next()}, EntryKind::kNoop, noop_payload_));
}

void Raft::on_pre_vote_request(const Message& message, const PreVoteRequest& request) {
  // A vote is being written. This reply could only be sent together with it, and might overtake it.
  if (hard_state().vote && barrier_is_up()) return;
  const bool granted = !doubt_ && message.term > term() && request.last_log >= log_.last();
  send_now(message.from, granted ? message.term : term(), PreVoteReply{granted});
  if (message.term > term() && request.last_log < log_.last()) help_out();
}

// A learner campaigns only if a node whose log is behind its own asks for its vote. That node
// counts the learner as a voter, by a configuration that this log does not have yet or no longer
// has. So it is possible that only this learner can win. As leader it commits what it has and then
// hands leadership over (continue_membership).
void Raft::help_out() {
  const bool is_learner = configuration().find(config_.id) != nullptr && !may_campaign();
  if (is_learner && std::holds_alternative<Follower>(role_)) campaign();
}

void Raft::on_pre_vote_reply(const Message& message, const PreVoteReply& reply) {
  const auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || !candidate->pre_vote) return;
  if (reply.granted && message.term != term().next()) return;  // a reply to an older request
  count_vote(message.from, reply.granted);
}

void Raft::on_vote_request(const Message& message, const VoteRequest& request) {
  // Paper figure 2, RequestVote: one vote a term, first come first served...
  const bool is_free = !hard_state().vote || *hard_state().vote == message.from;
  // ...and only for a log at least as up to date as this one (paper section 5.4.1).
  const bool may_vote = !doubt_ || may_vote_in_doubt(request);
  if (!may_vote || !is_free || request.last_log < log_.last()) {
    send_now(message.from, term(), VoteReply{false});
    return;
  }
  if (!hard_state().vote) durability_.set_hard_state({term(), message.from});
  reset_election_deadline();
  send_after_durable(message.from, VoteReply{true});
}

void Raft::on_vote_reply(const Message& message, const VoteReply& reply) {
  auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr) return;
  if (candidate->pre_vote) return count_late_vote(*candidate, message.from, reply.granted);
  // No correct peer replies yet: requests are sent only after this node's own vote is durable.
  if (is_waiting_for_own_vote()) return;
  count_vote(message.from, reply.granted);
}

// If every disk takes longer than an election timeout, all votes arrive after the candidate has
// gone back to the pre-vote round. They still count: term, vote and log are the same as in the
// request, because any change of them ends the candidacy.
void Raft::count_late_vote(Candidate& candidate, NodeId voter, bool granted) {
  std::vector<NodeId>& votes = candidate.votes;
  if (!granted || votes.empty() || has(votes, voter)) return;
  votes.push_back(voter);
  const auto has_voted = [&](std::size_t i) { return has(votes, configuration().members()[i].id); };
  if (has_quorum(configuration(), has_voted)) become_leader();
}

void Raft::count_vote(NodeId voter, bool granted) {
  auto& candidate = std::get<Candidate>(role_);
  if (has(candidate.granted, voter) || has(candidate.refused, voter))
    return;  // repeated by the network
  (granted ? candidate.granted : candidate.refused).push_back(voter);

  switch (vote_result(
      configuration(), [&](NodeId node) { return has(candidate.granted, node); },
      [&](NodeId node) { return has(candidate.refused, node); })) {
    case VoteResult::kPending:
      return;
    case VoteResult::kLost:
      become_follower({RoleCause::kVotesRefused});
      return;
    case VoteResult::kWon:
      if (candidate.pre_vote) {
        start_election(Cause::kTimeout);
      } else {
        become_leader();
      }
      return;
  }
}

// Dissertation section 6.2: "a leader steps down if an election timeout elapses without a
// successful round of heartbeats to a majority of its cluster", so that its clients look elsewhere.
void Raft::check_quorum() {
  const auto& leader = std::get<Leader>(role_);
  const PeerView peers(config_, now_);
  const bool hears_quorum = has_quorum(configuration(), [&](std::size_t i) {
    const Progress& progress = leader.progress[i];
    return progress.member() == config_.id || peers.is_heard(progress, Silence::kOverElection);
  });
  if (!hears_quorum) become_follower({RoleCause::kNoQuorum, {}, quorum_silence()});
}

// The shortest time within which this leader has heard a quorum.
Duration Raft::quorum_silence() const {
  const std::vector<Progress>& members = std::get<Leader>(role_).progress;
  Instant heard_at;
  for (const Progress& each : members) {
    const auto is_heard_since = [&](std::size_t i) {
      return members[i].member() == config_.id || members[i].heard_at >= each.heard_at;
    };
    if (has_quorum(configuration(), is_heard_since)) heard_at = std::max(heard_at, each.heard_at);
  }
  return now_ - heard_at;
}

}  // namespace vesper::raft
