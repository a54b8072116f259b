#include "core/node/health/succession.h"

#include <algorithm>

#include "core/raft/peer_view.h"

namespace vesper::node {

void Succession::run_turn(Instant now) {
  raft::Raft& raft = in_.raft;
  if (!raft.is_leader() || raft::transfer_target(raft)) return;
  const bool is_new_term = std::exchange(term_, raft.term()) != raft.term();
  if (is_new_term) tried_.clear();
  if (is_new_term || in_.commit_latency.has_no_slow_time()) question_.reset();
  if (question_ && !raft::is_confirmed_by(raft, raft.configuration(), question_->round))
    question_->ages_from = now;
  const std::optional<Ailment> of_disk = in_.disk_health.ailment(now);
  if (is_new_term || !of_disk) failed_after_.reset();
  if (of_disk) {
    if (!failed_after_) challenge_.reset();
    failed_after_ = failed_after_.value_or(raft.log().last_index());
    return seek_successor(*of_disk, now);
  }
  if (is_outdone(now)) return give_way(Ailment::kSlow, now);
  if (const auto symptom = in_.commit_latency.symptom()) ask(*symptom, now);
  // A voter runs only one speed check at a time. So the leader asks for no speed check about its
  // links (`challenge_`) while it accepts offers for a speed check about its latency (`question_`).
  if (!is_cut_off(now) || is_open(now)) return challenge_.reset();
  seek_successor(Ailment::kCutOff, now);
}

bool Succession::is_better(NodeId voter, Ailment ailment, Instant now) const {
  if (ailment == Ailment::kSlow) return question_->offers.contains(voter);
  if (challenge_->offers.contains(voter)) return true;
  // Even without an offer, the other disks evidently work if an entry was appended and committed
  // while this node's WAL hangs. This evidence counts only after twice kHungDisk: if all disks hung
  // together, this node's disk may just be the last to recover.
  return failed_after_ && in_.raft.commit() > *failed_after_ &&
         in_.disk_health.log_wait(now) >= policy::kHungDisk.in(in_.raft.config()) * 2;
}

bool Succession::is_cut_off(Instant now) const {
  const Duration patience = in_.commit_latency.patience();
  const raft::PeerView peers(in_.raft.config(), now);
  const auto is_silent = [&](const raft::Progress& each) {
    return !peers.is_heard_within(each, patience) && each.member() != in_.raft.id() &&
           in_.raft.configuration().is_voter(each.member());
  };
  return std::ranges::count_if(std::get<raft::Leader>(in_.raft.role()).progress, is_silent) > 1;
}

// Asks the voters for a speed check, and hands over to a voter that passes. If this leader is cut
// off, the voter must reach all other voters. If this leader's disk has failed, the voter must
// reach a quorum whose disks are fast enough.
void Succession::seek_successor(Ailment ailment, Instant now) {
  const bool is_about_links = ailment == Ailment::kCutOff;
  const auto step = is_about_links ? LinkProbe::Step::kAskForAll : LinkProbe::Step::kAsk;
  if (!challenge_ || challenge_->probe.step != step ||
      now >= challenge_->asked_at + challenge_->rest) {
    const Duration within = is_about_links ? election_ * policy::kReachAllOfElection : election_;
    const Duration longest_speed_check = within * (policy::kSpeedCheckPings + 1);
    const auto lifetime = is_about_links ? policy::kOfferLifetime : policy::kFirstRest;
    challenge_ = Question{.probe = {step, LinkProbe::id_at(now), within},
                          .asked_at = now,
                          .repeat_at = now,
                          .rest = std::max(lifetime.in(in_.raft.config()), longest_speed_check)};
  }
  repeat(*challenge_, now);
  // Waits one election timeout before handing over. The speed check may have passed only because
  // the silent voters have just returned, and then this leader will hear them too.
  if (is_about_links && now - challenge_->asked_at < election_) return;
  if (now >= next_try_) give_way(ailment, now);
}

void Succession::ask(Workload symptom, Instant now) {
  const bool is_severe = in_.commit_latency.is_severe(symptom);
  const bool is_news = !question_ || (is_severe && !question_->is_severe);
  if (is_news || now >= question_->ages_from + question_->rest) {
    const Workload goal = far_better_than(symptom, in_.raft.config());
    // With jitter, a different voter may fail each check. So a leader that has committed nothing
    // since its last question keeps the offers.
    std::set<NodeId> offers;
    if (question_ && question_->commit == in_.raft.commit()) offers = question_->offers;
    question_ = Question{
        .probe = {LinkProbe::Step::kAsk, LinkProbe::id_at(now), goal.time, goal.bytes},
        .took = symptom.time,
        .is_severe = is_severe,
        .commit = in_.raft.commit(),
        .asked_at = now,
        .round = std::get<raft::Leader>(in_.raft.role()).last_round,
        .ages_from = now,
        .repeat_at = now,
        .rest = is_news ? policy::kFirstRest.in(in_.raft.config())
                        : std::min(question_->rest * 2, policy::kLongestRest.in(in_.raft.config())),
        .offers = std::move(offers)};
  }
  if (is_open(now)) repeat(*question_, now);
}

void Succession::repeat(Question& question, Instant now) {
  if (now < question.repeat_at) return;
  question.repeat_at = now + policy::kQuestionRepeat.in(in_.raft.config());
  tell_other_voters(in_.raft, in_.peers, question.probe);
}

void Succession::on_offer(NodeId from, std::uint64_t question) {
  if (question_ && question_->probe.id == question) question_->offers.insert(from);
  if (challenge_ && question == challenge_->probe.id) challenge_->offers.insert(from);
}

bool Succession::is_open(Instant now) const {
  return question_ && now - question_->ages_from < policy::kOfferLifetime.in(in_.raft.config());
}

// Whether enough voters have proved faster than this leader. The speed checks may have passed only
// because a fault of all members has just ended. So offers count only after an election timeout,
// and only while the leader's latency is still at least half of the latency that caused the
// question.
bool Succession::is_outdone(Instant now) const {
  if (!is_open(now) || now - question_->asked_at < election_) return false;
  const std::optional<Workload> symptom = in_.commit_latency.symptom();
  if (!symptom || symptom->time < question_->took / 2 || question_->offers.empty()) return false;
  // Voters that cannot answer count as if they had made an offer: those that were already cut off,
  // and those that lack the latest configuration. That is safe, because any real offer shows that a
  // quorum is alive.
  std::set<NodeId> against = question_->offers;
  const raft::PeerView when_asked(in_.raft.config(), question_->asked_at);
  for (const raft::Progress& each : std::get<raft::Leader>(in_.raft.role()).progress) {
    const bool cannot_answer = !when_asked.is_heard(each, raft::Silence::kOverElection) ||
                               each.match() < in_.raft.configurations().latest_index();
    if (each.member() != in_.raft.id() && cannot_answer) against.insert(each.member());
  }
  return is_quorum(in_.raft, against);
}

// Chooses the eligible voter with the longest log, and prefers voters that were not tried yet. If
// the leader `resigns`, only the log's length counts, because the voter must win an election.
std::optional<NodeId> Succession::next_successor(Ailment ailment, bool resigns, Instant now) {
  const auto rank = [&](const raft::Progress& each) {
    return std::pair(resigns || !tried_.contains(each.member()), each.match());
  };
  const raft::Progress* best = nullptr;
  for (const raft::Progress& each : std::get<raft::Leader>(in_.raft.role()).progress) {
    if (!raft::may_succeed(in_.raft, each, now)) continue;
    if (!is_better(each.member(), ailment, now)) continue;
    if (best == nullptr || rank(each) > rank(*best)) best = &each;
  }
  if (best == nullptr) return std::nullopt;
  if (!tried_.insert(best->member()).second) tried_ = {best->member()};
  return best->member();
}

// Whether this node's disk has failed, a transfer was tried without success, and no possible
// successor has the whole log yet. This node's disk or links then evidently cannot deliver the
// missing entries.
bool Succession::cannot_feed_successor(Instant now) const {
  const auto is_ready = [&](const raft::Progress& each) {
    return raft::may_succeed(in_.raft, each, now) && each.match() == in_.raft.log().last_index();
  };
  return failed_after_ && !tried_.empty() && now < next_try_ + challenge_->rest &&
         std::ranges::none_of(std::get<raft::Leader>(in_.raft.role()).progress, is_ready);
}

void Succession::give_way(Ailment ailment, Instant now) {
  const bool resigns =
      ailment == Ailment::kSlow ? question_->has_tried_transfer : cannot_feed_successor(now);
  const std::optional<NodeId> successor = next_successor(ailment, resigns, now);
  if (!successor) return;
  in_.reporter.emit(HandsOver{*successor, ailment, resigns});
  if (resigns) return in_.raft.resign(*successor);
  const Status begun = in_.raft.transfer(now, successor);
  VESPER_CHECK(begun.ok());
  if (ailment == Ailment::kSlow) question_->has_tried_transfer = true;
  next_try_ = now + (in_.wal.is_full() ? policy::kFullLogTransferPause : policy::kTransferPause)
                        .in(in_.raft.config());
}

void Succession::verify() const {
  VESPER_CHECK(!tried_.contains(in_.raft.id()));
  if (failed_after_ && in_.raft.is_leader() && term_ == in_.raft.term())
    VESPER_CHECK(*failed_after_ <= in_.raft.log().last_index());
  if (!question_) return;
  VESPER_CHECK(question_->asked_at <= question_->ages_from);
  VESPER_CHECK(question_->rest >= policy::kFirstRest.in(in_.raft.config()));
  VESPER_CHECK(question_->rest <= policy::kLongestRest.in(in_.raft.config()));
  VESPER_CHECK(question_->probe.bytes <= LinkProbe::kBytesMax);
  VESPER_CHECK(!question_->has_tried_transfer || !question_->offers.empty());
}

}  // namespace vesper::node
