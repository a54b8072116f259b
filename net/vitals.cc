#include "net/vitals.h"

#include "core/raft/raft.h"

namespace vesper::net {

constexpr std::chrono::milliseconds kSlowApplyTime{100};

void Vitals::on_role_changed(LoopTime now, const node::NodeView& view,
                             const node::RoleChanged& change) {
  if (!leaderships_.empty()) {
    Leadership& last = leaderships_.back();
    if (view.leader && view.term == last.term) return last.end.reset();
    if (!last.end) last.end = change;
  }
  if (!view.leader) return;
  ++leaders_;
  leaderships_.push_back({view.term, *view.leader, now});
  if (leaderships_.size() > kLeaderships) leaderships_.pop_front();
}

void Vitals::after_turn(LoopTime now, const raft::Raft* raft, const Histogram& syncs) {
  raft != nullptr && raft->is_leader() ? time_commits(now, *raft) : uncommitted_.clear();
  turn_at_ = now;
  const bool is_writing = raft != nullptr && raft->durable() < raft->log().last_index();
  const bool has_moved =
      raft != nullptr && std::exchange(durable_, raft->durable()) != raft->durable();
  if (!std::exchange(was_writing_, is_writing) || has_moved) disk_moved_at_ = now;
  if (std::exchange(has_applied_, false) && std::chrono::steady_clock::now() - now > kSlowApplyTime)
    ++slow_applies_;
  if (totals_.empty()) second_ends_ = now;
  second_ends_ = std::max(second_ends_, now - std::chrono::seconds(kSeconds));
  for (; second_ends_ <= now; second_ends_ += std::chrono::seconds(1)) {
    totals_.push_back({requests_.counts(), syncs.counts(), leaders_, refused_connections});
    if (seconds() > kSeconds) totals_.pop_front();
  }
}

void Vitals::time_commits(LoopTime now, const raft::Raft& raft) {
  for (; !uncommitted_.empty() && uncommitted_.front().first <= raft.commit();
       uncommitted_.pop_front())
    commits_.add(now - uncommitted_.front().second);
  const Index last = raft.log().last_index();
  if (last > (uncommitted_.empty() ? raft.commit() : uncommitted_.back().first))
    uncommitted_.emplace_back(last, now);
}

std::chrono::milliseconds Vitals::commit_wait() const {
  if (uncommitted_.empty()) return {};
  return std::chrono::floor<std::chrono::milliseconds>(turn_at_ - uncommitted_.front().second);
}

std::chrono::milliseconds Vitals::disk_wait() const {
  return std::chrono::floor<std::chrono::milliseconds>(turn_at_ - disk_moved_at_);
}

Vitals::Period Vitals::period(std::size_t length, std::size_t ago) const {
  if (length == 0) return {};
  const Period& end = totals_.at(seconds() - ago);
  const Period& start = totals_.at(seconds() - ago - length);
  return {end.requests.since(start.requests), end.syncs.since(start.syncs),
          end.leaders - start.leaders, end.refused_connections - start.refused_connections};
}

}  // namespace vesper::net
