#include "core/raft/followers.h"

#include "core/raft/peer_view.h"
#include "core/raft/raft.h"

namespace vesper::raft {

namespace {

const Progress& follower_of(const Raft& raft, NodeId member) {
  const Progress* const progress = progress_of(std::get<Leader>(raft.role()), member);
  VESPER_CHECK(progress != nullptr);
  return *progress;
}

// "The leader aborts the change if the new server is unavailable or is so slow that it will never
// catch up" (dissertation section 4.2.1); here the leader does not start the change.
Status may_promote(const Raft& raft, NodeId learner, Instant now) {
  const Progress& progress = follower_of(raft, learner);
  const auto wait = [&](const std::string& why) {
    return Error{ErrorCode::kUnavailable, name_of(learner) + why};
  };
  if (progress.is_moving()) return wait(" is moving");
  if (!progress.is_intact()) return wait(" lost a part of its log");
  if (!PeerView(raft.config(), now).is_heard(progress, Silence::kElection))
    return wait(" has not answered recently");
  const Progress::CatchUp& round = progress.catch_up;
  const bool is_late = round.target && now - round.began > raft.config().election_timeout_min;
  if (round.is_fast && !is_late) return {};
  const std::uint64_t lag = raft.log().last_index().value() - progress.match().value();
  return wait(" lacks " + std::to_string(lag) + " entries and has to catch up first");
}

}  // namespace

bool has_answered(const Raft& raft, NodeId member, Instant now) {
  if (member == raft.id()) return true;
  const Progress& progress = follower_of(raft, member);
  if (progress.is_moving()) return false;
  // heard_at alone is not enough: a new leader sets it for all members.
  const bool has_replied = progress.acked_round > Round() || progress.match() > Index();
  return has_replied && PeerView(raft.config(), now).is_heard(progress, Silence::kElection);
}

bool is_confirmed_by(const Raft& raft, const Configuration& members, Round round, Index held) {
  return has_quorum(members, [&](std::size_t i) {
    const NodeId member = members.members()[i].id;
    if (member == raft.id()) return true;
    const Progress& progress = follower_of(raft, member);
    return progress.acked_round >= round && progress.match() >= held;
  });
}

Status may_switch_to(const Raft& raft, const Configuration& next, Instant now) {
  for (const Member& member : next.members()) {
    if (member.standing == Standing::kIncoming) VESPER_TRY(may_promote(raft, member.id, now));
  }
  // If no quorum answers, the change would never commit and the cluster would stop.
  const auto is_heard = [&](std::size_t i) {
    return has_answered(raft, next.members()[i].id, now);
  };
  if (has_quorum(next, is_heard)) return {};
  std::string silent;
  for (std::size_t i = 0; i < next.members().size(); ++i) {
    const Member& member = next.members()[i];
    if (member.standing == Standing::kLearner || is_heard(i)) continue;
    silent += (silent.empty() ? "" : ", ") + name_of(member.id);
  }
  return Error{ErrorCode::kUnavailable,
               "the cluster would stop: it has no majority without these members, which have "
               "not answered recently: " +
                   silent};
}

bool may_succeed(const Raft& raft, const Progress& progress, Instant now) {
  return progress.member() != raft.id() && progress.is_intact() &&
         is_new_voter(raft.configuration().find(progress.member())->standing) &&
         PeerView(raft.config(), now).is_heard(progress, Silence::kElection);
}

std::optional<NodeId> transfer_target(const Raft& raft) {
  const auto* const leader = std::get_if<Leader>(&raft.role());
  if (leader == nullptr || !leader->transfer) return std::nullopt;
  return leader->transfer->target;
}

bool sends_snapshot(const Raft& raft, const SnapshotId& snapshot) {
  const auto* const leader = std::get_if<Leader>(&raft.role());
  return leader != nullptr && std::ranges::any_of(leader->progress, [&](const Progress& each) {
           return each.sending && each.sending->snapshot() == snapshot;
         });
}

Index needed_after(const Raft& raft, Index floor) {
  Index lowest = raft.log().last_index();
  const auto* const leader = std::get_if<Leader>(&raft.role());
  if (leader == nullptr) return lowest;
  for (const Progress& each : leader->progress) {
    if (!each.holds_log) continue;
    const Index has = each.sending ? each.sending->snapshot().last.index : each.match();
    if (has >= std::max(floor, raft.log().base().index)) lowest = std::min(lowest, has);
  }
  return lowest;
}

}  // namespace vesper::raft
