// Leadership transfer (dissertation section 3.10): the leader refuses new proposals, brings the
// target's log up to date, and tells it to campaign at once. If the target does not lead within one
// minimum election timeout, the leader accepts proposals again. A TimeoutNow that arrives later
// still starts a normal election.
#include "core/raft/raft.h"

#include "core/raft/peer_view.h"

namespace vesper::raft {

Status Raft::transfer(Instant now, std::optional<NodeId> target) {
  now_ = std::max(now_, now);
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return Error{ErrorCode::kUnavailable, "this node is not the leader"};
  if (leader->transfer) {
    return Error{ErrorCode::kUnavailable,
                 "leadership is already being handed over to " + name_of(leader->transfer->target)};
  }
  if (target == config_.id)
    return Error{ErrorCode::kInvalid, name_of(*target) + " is already the leader"};
  const Member* member = target ? configuration().find(*target) : nullptr;
  if (target && (member == nullptr || !is_new_voter(member->standing))) {
    return Error{ErrorCode::kInvalid, name_of(*target) + " is not a voter of this cluster"};
  }
  if (target && !progress_of(*leader, *target)->is_intact()) {
    return Error{ErrorCode::kUnavailable, name_of(*target) + " lost a part of its log"};
  }
  if (!target) target = most_caught_up();
  if (!target) return Error{ErrorCode::kUnavailable, "no other voter has answered recently"};

  // "If leadership transfer does not complete after about an election timeout, the prior leader
  // aborts the transfer and resumes accepting client requests."
  leader->transfer = Leader::Transfer{
      .target = *target,
      .ends_at = now_ + config_.waits.of(WaitKind::kTransfer, config_.election_timeout_min),
      .next_tell = now_};
  leader->has_begun_transfer = true;
  return {};
}

// Its log is the longest, so it would win each election in which it takes part.
void Raft::resign(NodeId successor) {
  VESPER_CHECK(is_leader());
  send_now(successor, term(), TimeoutNow{});
  become_follower({RoleCause::kHandedOver, successor});
  election_deadline_ = now_ + config_.election_timeout_max * 3;
}

// The other voter with the highest match index, among those that were heard recently.
std::optional<NodeId> Raft::most_caught_up() const {
  const Progress* best = nullptr;
  for (const Progress& progress : std::get<Leader>(role_).progress) {
    if (!may_succeed(*this, progress, now_)) continue;
    if (best == nullptr || progress.match() > best->match()) best = &progress;
  }
  return best == nullptr ? std::nullopt : std::optional(best->member());
}

// "The prior leader fully updates the target server's log to match its own, using the normal log
// replication mechanism": the match index counts, not what was sent. Then TimeoutNow is sent, once
// per heartbeat interval, because it may be lost.
void Raft::continue_transfer() {
  auto& leader = std::get<Leader>(role_);
  if (!leader.transfer || now_ < leader.transfer->next_tell) return;
  const NodeId target = leader.transfer->target;
  const Progress* progress = progress_of(leader, target);
  if (progress == nullptr || progress->match() < log_.last_index()) return;
  leader.transfer->next_tell =
      now_ + config_.waits.of(WaitKind::kTransfer, config_.heartbeat_interval);
  send_now(target, term(), TimeoutNow{});
}

void Raft::end_overdue_transfer() {
  auto& leader = std::get<Leader>(role_);
  if (leader.transfer && now_ >= leader.transfer->ends_at) leader.transfer.reset();
}

// "This request has the same effect as the target server's election timer firing": but without a
// pre-vote, because every voter that hears the leader would ignore it.
void Raft::on_timeout_now(const Message& message) {
  if (!follow_leader(message.from) || doubt_ || !may_campaign()) return;
  start_election(Cause::kTransfer);
}

}  // namespace vesper::raft
