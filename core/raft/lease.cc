// Reads by lease (dissertation section 6.4.1), off by default. Once a majority has acknowledged a
// round of heartbeats, the leader knows that no other node can be elected for a while, and answers
// reads at once. This relies on clocks: if they drift more than lease_drift_ppm, a read may be
// stale.
//
// Why no other node is elected: a node that acknowledges a round withholds its vote for one minimum
// election timeout E of its own clock, and does not campaign. Every winner needs one of these
// nodes.
//   - The lease counts from when the round was sent, so a late acknowledgement does not extend it.
//   - With clocks that run at a rate between 1 - d and 1 + d, a voter's E lasts at least
//     E / (1 + d). A lease of E (1 - d) / (1 + d) on the leader's clock lasts at most E / (1 + d).
//   - The promise stays valid in later terms: a voter that hears of a later term from a candidate
//     forgets its leader, but not its promise.
//   - A restarted voter has forgotten its promises, so it withholds its vote for one maximum
//     election timeout, except in term 0, which has no leader. It does so only with leases:
//     otherwise no leader relies on it, and a cluster that restarts as a whole would wait for
//     nothing. A node cannot see whether its leader uses leases, so all nodes must have the same
//     setting.
//   - After a transfer has begun, its TimeoutNow may reach the target at any time, and voters do
//     not ignore a request by transfer. So there is no lease for the rest of that term. The
//     transfer breaks no other leader's lease: the leader that began it was elected after every
//     earlier lease had ended.
#include "core/raft/raft.h"

namespace vesper::raft {

namespace {

constexpr std::int64_t kMillion = 1'000'000;

}  // namespace

Duration Raft::lease_time() const {
  const std::int64_t drift = config_.lease_drift_ppm;
  return config_.election_timeout_min * (kMillion - drift) / (kMillion + drift);
}

void Raft::promise_votes(Duration time) {
  if (config_.lease_reads) withholds_votes_until_ = std::max(withholds_votes_until_, now_ + time);
}

// Called before the round is sent, so `now_` is earlier than any of its messages.
void Raft::note_round_sent() {
  auto& leader = std::get<Leader>(role_);
  if (config_.lease_reads) leader.sent_rounds.push_back({leader.last_round, now_});
}

void Raft::extend_lease() {
  auto& leader = std::get<Leader>(role_);
  while (!leader.sent_rounds.empty() && is_confirmed(leader.sent_rounds.front().round)) {
    leader.lease_until = leader.sent_rounds.front().sent_at + lease_time();
    leader.sent_rounds.pop_front();
  }
}

bool Raft::holds_lease(Instant now) const {
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || leader->has_begun_transfer) return false;
  // As for every read: before that, earlier leaders may have committed more than this one knows.
  if (commit_ < leader->first_of_term) return false;
  return now < leader->lease_until;
}

bool Raft::read_by_lease(Instant now, RequestId request) {
  now_ = std::max(now_, now);
  if (!holds_lease(now_)) return false;
  VESPER_CHECK(log_.term_at(commit_) == term() && !transfer_target(*this));
  read_results_.grant(request, commit_);
  return true;
}

}  // namespace vesper::raft
