#include "core/node/driver/keep_alives.h"

#include "core/node/api/policy.h"
#include "core/raft/raft.h"

namespace vesper::node {

KeepAlives::KeepAlives(const Inputs& inputs, const Random& random)
    : in_(inputs), batch_(random.draw({Purpose::kLife}, 1)) {}

void KeepAlives::add(RequestId request, KeepAlive asked) {
  if (waiting_.size() >= in_.options.waiting_keep_alives_max) {
    return in_.answers.add(request, Overloaded{Overload::kRequests});
  }
  const Instant now = in_.clock.now();
  waiting_.push_back({request, asked, now + in_.options.call_timeout});
  if (sent_ == 0) send_at_ = now;
}

void KeepAlives::send(Instant now) {
  if (waiting_.empty()) return;
  const std::pair leader(in_.raft.term(), in_.raft.leader());
  if (std::exchange(leader_, leader) == leader && now < send_at_) return;
  send_at_ = now + policy::kKeepAliveRepeat.in(in_.raft.config());
  if (!leader.second) return;
  // A repetition has the same questions, so the reply to any attempt will do.
  if (sent_ == 0) {
    ++batch_;
    questions_.clear();
    sent_ = std::min(waiting_.size(), in_.options.lease_batch);
    for (std::size_t i = 0; i < sent_; ++i) questions_.push_back(waiting_[i].asked);
  }
  in_.peers.send_frame(*leader.second, LeaseRequest{batch_, questions_});
}

void KeepAlives::on_reply(const LeaseReply& reply) {
  if (sent_ == 0 || reply.batch != batch_ || reply.times.size() != questions_.size()) return;
  std::vector<Waiting> undecided;
  for (const auto& time : std::span(reply.times).last(std::exchange(sent_, 0))) {
    if (time) {
      in_.answers.add(waiting_.front().request, *time);
    } else if (undecided.size() == in_.options.lease_batch / 2) {  // live leases need the rest
      in_.answers.add(waiting_.front().request, Unknown());
    } else {
      undecided.push_back(waiting_.front());
    }
    waiting_.pop_front();
  }
  if (!waiting_.empty()) send_at_ = in_.clock.now();
  waiting_.insert(waiting_.begin(), undecided.begin(), undecided.end());
}

void KeepAlives::expire(Instant now) {
  for (; !waiting_.empty() && waiting_.front().deadline <= now; waiting_.pop_front()) {
    in_.answers.add(waiting_.front().request, Unknown());
    if (sent_ > 0) --sent_;
  }
}

Instant KeepAlives::next_deadline() const {
  return waiting_.empty() ? Instant::never() : std::min(send_at_, waiting_.front().deadline);
}

void KeepAlives::verify() const {
  VESPER_CHECK(waiting_.size() <= in_.options.waiting_keep_alives_max);
  VESPER_CHECK(std::ranges::is_sorted(waiting_, {}, &Waiting::deadline));
  VESPER_CHECK(sent_ <= waiting_.size() && sent_ <= questions_.size());
  // A reply is matched to its requests by place.
  for (std::size_t i = 0; i < sent_; ++i) {
    const KeepAlive& question = questions_[questions_.size() - sent_ + i];
    VESPER_CHECK(waiting_[i].asked.lease == question.lease &&
                 waiting_[i].asked.renews == question.renews);
  }
}

}  // namespace vesper::node
