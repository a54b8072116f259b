#include "core/node/log/pacing.h"

#include <algorithm>

#include "core/raft/quorum.h"

namespace vesper::node {

namespace {

// Whether a quorum of members ranks higher than `follower`, so that the leader does not need this
// follower's answer.
bool is_spare(const raft::Progress& follower, const Pacing::Leadership& leader, auto rank) {
  return raft::has_quorum(leader.configuration,
                          [&](std::size_t i) { return rank(leader.progress[i]) > rank(follower); });
}

}  // namespace

Duration Pacing::delay(const raft::Message& message, const raft::Raft& raft, Instant now) {
  const auto* const leader = std::get_if<raft::Leader>(&raft.role());
  if (leader == nullptr) return {};
  const std::uint64_t uncommitted = raft.log().last_index().value() - raft.commit().value();
  const Leadership state{raft.configuration(), leader->progress, uncommitted, leader->reads.size()};
  return delay(message, state, now);
}

void Pacing::end_turn(const raft::Raft& raft, Instant now) {
  if (const auto* const leader = std::get_if<raft::Leader>(&raft.role())) {
    for (const raft::Progress& follower : leader->progress) watch(follower, now);
  }
}

// Whether the heartbeat may be delayed. That is so while the leader is busy with reads, unless the
// follower's own clients wait for the commit index.
bool Pacing::may_wait(const raft::HeartbeatRequest& heartbeat, const raft::Progress& follower,
                      Instant now) {
  Index& told = followers_[follower.member()].told;
  if (told >= follower.awaited) return now < reading_until_;
  told = heartbeat.commit;
  return false;
}

Duration Pacing::delay(const raft::Message& message, const Leadership& leader, Instant now) {
  if (leader.uncommitted >= kBusyEntries) busy_until_ = now + waits_.of(kBusyTime);
  if (leader.uncommitted >= writers_ || now >= writers_until_) {
    writers_ = leader.uncommitted;
    writers_until_ = now + waits_.of(kBusyTime);
  }
  if (leader.reads >= kBusyReads) reading_until_ = now + waits_.of(kBetweenRounds);
  const auto follower = std::find_if(leader.progress.begin(), leader.progress.end(),
                                     [&](const auto& each) { return each.member() == message.to; });
  if (follower == leader.progress.end() || follower->is_probing()) return {};
  if (const auto* const heartbeat = std::get_if<raft::HeartbeatRequest>(&message.body)) {
    const auto by_round = [&](const raft::Progress& each) {
      return std::tuple(each.member() == message.from, each.acked_round, each.member());
    };
    const bool waits =
        may_wait(*heartbeat, *follower, now) && is_spare(*follower, leader, by_round);
    return waits ? waits_.of(kBetweenRounds) : Duration();
  }
  const auto* const append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr || now >= busy_until_) return {};
  const auto by_match = [&](const raft::Progress& each) {
    return std::tuple(each.match(), each.member() == message.from, each.member());
  };
  // A follower whose own clients wait for these entries never gets the long delay.
  if (follower->told >= follower->awaited && is_spare(*follower, leader, by_match)) {
    return waits_.of(kWhileSpare);
  }
  return gather(*append, followers_[message.to], now);
}

Duration Pacing::gather(const raft::AppendRequest& append, Follower& follower, Instant now) {
  Batch& batch = follower.newest;
  if (now >= batch.leaves_at) {
    batch.after = append.previous.index;
    batch.leaves_at = now + std::min(follower.took, waits_.of(kWhileGathering));
  }
  const std::uint64_t last = append.previous.index.value() + append.entries.size();
  if (last >= batch.after.value() + writers_ * kGatheredPercent / 100) batch.leaves_at = now;
  if (!follower.timed || follower.timed->after >= batch.after) follower.timed = batch;
  return batch.leaves_at - now;
}

void Pacing::watch(const raft::Progress& progress, Instant now) {
  Follower& follower = followers_[progress.member()];
  if (!follower.timed || progress.match() <= follower.timed->after) return;
  follower.took = std::max(now - follower.timed->leaves_at, Duration());
  follower.timed.reset();
}

void Pacing::verify() const {
  for (const auto& [member, follower] : followers_) {
    VESPER_CHECK(follower.took >= Duration());
    VESPER_CHECK(follower.newest.leaves_at <= busy_until_ + waits_.of(kWhileGathering));
  }
}

}  // namespace vesper::node
