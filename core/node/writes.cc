#include "core/node/writes.h"

#include "core/node/node.h"

namespace vesper::node {

Answer answer_of(kv::Execution& execution, Index applied) {
  if (const auto failure = execution.failure()) return Failed{*failure, applied};
  if (!execution.has_outcome()) return Unknown();
  return Called{std::make_shared<kv::Outcome>(execution.take_outcome()), applied};
}

Writes::Writes(Running& running)
    : running_(running),
      self_(running.node().config().id),
      life_(running.node().environment().random.draw({Purpose::kLife}, 0)) {}

void Writes::add(RequestId request, ByteView operation, kv::Caller caller) {
  Node& node = running_.node();
  if (bytes_ > limits::kWaitingWriteBytes) return node.waiters().answer(request, Overloaded());
  const Instant deadline = node.now() + node.config().store.call_timeout;
  queue_.push_back(
      {request, SharedBytes::copy_of(operation), deadline, kv::KeptCaller::of(caller)});
  bytes_ += operation.size();
  expires_at_ = std::min(expires_at_, deadline);
}

void Writes::cancel(RequestId request) {
  const auto write = std::find_if(queue_.begin(), queue_.end(),
                                  [&](const Write& each) { return each.request == request; });
  if (write == queue_.end()) return;
  write->is_cancelled = true;
  const auto place = static_cast<std::size_t>(write - queue_.begin());
  if (place >= sent_) give_up(place);
}

Writes::Write Writes::take(std::size_t place) {
  Write write = std::move(queue_[place]);
  queue_.erase(queue_.begin() + static_cast<std::ptrdiff_t>(place));
  bytes_ -= write.operation.size();
  if (place < sent_) {
    --sent_;
    sent_bytes_ -= write.operation.size();
  }
  return write;
}

void Writes::give_up(std::size_t place) {
  const Write write = take(place);
  running_.node().waiters().answer(write.request,
                                   write.number == 0 ? Answer(Rejected()) : Unknown());
}

// --- To the leader ---

bool Writes::may_send() const {
  return leader_.second && sent_ < queue_.size() && sent_bytes_ < limits::kInflightBytes;
}

void Writes::send(Instant now) {
  if (queue_.empty()) return;
  const raft::RaftConfig& times = running_.node().config().raft;
  const std::pair leader(running_.raft().term(), running_.raft().leader());
  if (std::exchange(leader_, leader) != leader || now >= repeat_at_) sent_ = sent_bytes_ = 0;
  if (sent_ == 0) repeat_at_ = Instant::never();
  send_at_ = std::max(send_at_, now);
  while (send_at_ == now && may_send()) {
    if (!send_next()) send_at_ = now + times.heartbeat_interval / 4;
  }
  if (sent_ > 0 && leader.second != self_) {
    repeat_at_ = std::min(repeat_at_, now + times.election_timeout_min / 2);
  }
}

// False: this node is the leader, and cannot take the write now.
bool Writes::send_next() {
  Node& node = running_.node();
  Write& write = queue_[sent_];
  if (write.is_cancelled) {
    give_up(sent_);
    return true;
  }
  if (write.number == 0) write.applied = running_.applied();
  const std::uint64_t number = write.number == 0 ? ++last_number_ : write.number;
  command_.clear();
  kv::encode_call({.origin = kv::Origin{self_, life_, number, write.applied, write.request},
                   .memory_max = node.config().store.memory_max,
                   .operation = write.operation.view(),
                   .caller = running_.machine().store().users().for_log(write.caller.view())},
                  command_);
  if (leader_.second != self_) {
    node.send_frame(*leader_.second, Forward{SharedBytes::copy_of(command_)});
  } else if (const std::optional<Answer> refusal = running_.propose(command_, send_at_)) {
    if (write.number != 0 || !std::holds_alternative<DiskFull>(*refusal)) return false;
    node.waiters().answer(take(sent_).request, *refusal);
    return true;
  }
  write.number = number;
  ++sent_;
  sent_bytes_ += write.operation.size();
  return true;
}

// A command that cannot be taken is dropped: its node sends it again.
void Writes::on_forward(NodeId from, ByteView command) {
  const std::optional<kv::CallCommand> call = kv::decode_call(command);
  if (!call || !call->origin || call->origin->node != from) {
    return running_.node().ignore("an invalid write from " + name_of(from));
  }
  raft::Raft& raft = running_.raft();
  if (!raft.is_leader()) return;
  const kv::Origin& origin = *call->origin;
  Proposed& last = proposed_[from];
  // It would have no effect. A slow cluster must not fill its log with repetitions.
  if (last.term == raft.term() && last.life == origin.life && origin.number <= last.number) return;
  if (running_.propose(command, running_.node().now())) return;
  last = {raft.term(), origin.life, origin.number};
  raft.tell_commit(from, raft.log().last_index());
}

// --- From the log ---

void Writes::on_judged(const kv::Origin& origin, kv::Verdict verdict) {
  if (!is_own(origin) || verdict == kv::Verdict::kRepeated) return;
  number_anew(verdict == kv::Verdict::kApplied ? origin.number - 1 : origin.number);
  repeat_at_ = Instant::never();
}

// These numbers can no longer take effect.
void Writes::number_anew(std::uint64_t up_to) {
  while (!queue_.empty() && queue_.front().number != 0 && queue_.front().number <= up_to) {
    Write& write = queue_.emplace_back(take(0));
    write.number = 0;
    bytes_ += write.operation.size();
  }
}

void Writes::on_done(Answer answer) {
  // This node knew of no rule yet, and sent the write without its user (Users::for_log).
  const auto* failed = std::get_if<Failed>(&answer);
  if (failed && failed->why == kv::Failure::kNoUser && !queue_.front().caller.user.empty()) {
    return number_anew(queue_.front().number);
  }
  running_.node().waiters().answer(take(0).request, std::move(answer));
}

void Writes::on_restored() {
  while (!queue_.empty() && queue_.front().number != 0) {
    const Write& write = queue_.front();
    const kv::Verdict verdict =
        running_.machine().origins().verdict_on({self_, life_, write.number, write.applied});
    if (verdict == kv::Verdict::kApplied) return;  // it can still take effect
    verdict == kv::Verdict::kRepeated ? give_up(0) : number_anew(write.number);
  }
}

void Writes::expire(Instant now) {
  if (now < expires_at_) return;
  expires_at_ = Instant::never();
  for (std::size_t place = 0; place < queue_.size();) {
    if (queue_[place].deadline <= now) {
      give_up(place);
    } else {
      expires_at_ = std::min(expires_at_, queue_[place++].deadline);
    }
  }
}

Instant Writes::next_deadline() const {
  if (queue_.empty()) return Instant::never();
  return std::min({expires_at_, repeat_at_, may_send() ? send_at_ : Instant::never()});
}

}  // namespace vesper::node
