#include "net/vitals.h"

namespace vesper::net {

constexpr std::chrono::milliseconds kSlowApplyTime{100};

void Vitals::on_leader_known(Term term) {
  if (std::exchange(last_led_, term) != term) ++leaders_;
}

void Vitals::after_turn(LoopTime now, const raft::Raft* raft, const Histogram& syncs) {
  raft != nullptr && raft->is_leader() ? time_commits(now, *raft) : uncommitted_.clear();
  if (std::exchange(has_applied_, false) && std::chrono::steady_clock::now() - now > kSlowApplyTime)
    ++slow_applies_;
  if (totals_.empty()) second_ends_ = now;
  second_ends_ = std::max(second_ends_, now - std::chrono::seconds(kSeconds));
  for (; second_ends_ <= now; second_ends_ += std::chrono::seconds(1)) {
    totals_.push_back({requests_.counts(), syncs.counts(), leaders_});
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

Vitals::Period Vitals::period(std::size_t length, std::size_t ago) const {
  if (length == 0) return {};
  const Period& end = totals_.at(seconds() - ago);
  const Period& start = totals_.at(seconds() - ago - length);
  return {end.requests.since(start.requests), end.syncs.since(start.syncs),
          end.leaders - start.leaders};
}

}  // namespace vesper::net
