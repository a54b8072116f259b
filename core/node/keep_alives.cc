#include "core/node/keep_alives.h"

#include "core/node/node.h"

namespace vesper::node {

KeepAlives::KeepAlives(Running& running)
    : running_(running), batch_(running.node().environment().random.draw({Purpose::kLife}, 1)) {}

void KeepAlives::add(RequestId request, KeepAlive asked) {
  Node& node = running_.node();
  if (waiting_.size() >= limits::kWaitingKeepAlives) {
    return node.waiters().answer(request, Overloaded());
  }
  const Instant now = node.now();
  waiting_.push_back({request, asked, now + node.config().store.call_timeout});
  if (sent_ == 0) send_at_ = now;
}

void KeepAlives::send(Instant now) {
  if (waiting_.empty()) return;
  const std::pair leader(running_.raft().term(), running_.raft().leader());
  if (std::exchange(leader_, leader) == leader && now < send_at_) return;
  Node& node = running_.node();
  send_at_ = now + node.config().raft.heartbeat_interval * 2;
  if (!leader.second) return;
  // A repetition has the same questions, so the reply to any attempt will do.
  if (sent_ == 0) {
    ++batch_;
    questions_.clear();
    sent_ = std::min(waiting_.size(), limits::kLeaseBatch);
    for (std::size_t i = 0; i < sent_; ++i) questions_.push_back(waiting_[i].asked);
  }
  LeaseRequest request{batch_, questions_};
  if (leader.second != node.config().id) return node.send_frame(*leader.second, std::move(request));
  running_.lease_timers().on_request(node.config().id, std::move(request));
}

void KeepAlives::on_reply(const LeaseReply& reply) {
  if (sent_ == 0 || reply.batch != batch_ || reply.times.size() != questions_.size()) return;
  Node& node = running_.node();
  std::vector<Waiting> undecided;
  for (const auto& time : std::span(reply.times).last(std::exchange(sent_, 0))) {
    if (time) {
      node.waiters().answer(waiting_.front().request, *time);
    } else if (undecided.size() == limits::kLeaseBatch / 2) {  // live leases need the other half
      node.waiters().answer(waiting_.front().request, Unknown());
    } else {
      undecided.push_back(waiting_.front());
    }
    waiting_.pop_front();
  }
  if (!waiting_.empty()) send_at_ = node.now();
  waiting_.insert(waiting_.begin(), undecided.begin(), undecided.end());
}

void KeepAlives::expire(Instant now) {
  for (; !waiting_.empty() && waiting_.front().deadline <= now; waiting_.pop_front()) {
    running_.node().waiters().answer(waiting_.front().request, Unknown());
    if (sent_ > 0) --sent_;
  }
}

Instant KeepAlives::next_deadline() const {
  return waiting_.empty() ? Instant::never() : std::min(send_at_, waiting_.front().deadline);
}

}  // namespace vesper::node
