#include "core/node/driver/writes.h"

namespace vesper::node {

Answer answer_of(kv::Execution& execution, Index applied) {
  if (const auto failure = execution.failure()) return Failed{*failure, applied};
  if (!execution.has_outcome()) return Unknown();
  return Called{std::make_shared<kv::Outcome>(execution.take_outcome()), applied};
}

Writes::Writes(const Inputs& inputs, const Random& random)
    : in_(inputs), self_(in_.raft.id()), life_(random.draw({Purpose::kLife}, 0)) {}

void Writes::add(RequestId request, const Arrival& arrival) {
  const Instant now = in_.clock.now();
  Write write{.request = request, .kind = arrival.kind, .deadline = now + arrival.timeout};
  expires_at_ = std::min(expires_at_, write.deadline);
  if (arrival.kind != Kind::kCall)
    return propose_once(std::move(write), {arrival.bytes, arrival.has_put}, now);
  if (bytes_ > in_.options.waiting_write_bytes_max) return in_.answers.add(request, Overloaded());
  write.operation = SharedBytes::copy_of(arrival.bytes);
  write.has_put = arrival.has_put;
  write.caller = kv::KeptCaller::of(arrival.caller);
  bytes_ += write.operation.size();
  queue_.push_back(std::move(write));
}

// Its client has little time, so it overtakes the calls that wait for their first turn. It cannot
// overtake one that waits to be sent again: an earlier copy of that may be in the log.
void Writes::propose_once(Write write, Proposal proposal, Instant now) {
  send(now);
  const bool is_blocked = sent_ < queue_.size() && queue_[sent_].number != 0;
  if (auto refusal = is_blocked ? Overloaded() : in_.log.propose(proposal, now))
    return in_.answers.add(write.request, std::move(*refusal));
  write.number = ++last_number_;
  write.position = {in_.raft.term(), in_.raft.log().last_index()};
  queue_.insert(queue_.begin() + static_cast<std::ptrdiff_t>(sent_++), std::move(write));
}

void Writes::cancel(RequestId request) {
  const auto write = std::find_if(queue_.begin(), queue_.end(),
                                  [&](const Write& each) { return each.request == request; });
  if (write == queue_.end()) return;
  write->is_cancelled = true;
  const auto place = static_cast<std::size_t>(write - queue_.begin());
  if (place >= sent_) give_up(place);
}

void Writes::uncount(const Write& write, bool is_sent) {
  bytes_ -= write.operation.size();
  if (is_sent) {
    --sent_;
    sent_bytes_ -= write.operation.size();
  }
  VESPER_CHECK(sent_bytes_ <= bytes_ && sent_ <= queue_.size());
}

Writes::Write Writes::take(std::size_t place) {
  Write write = std::move(queue_[place]);
  queue_.erase(queue_.begin() + static_cast<std::ptrdiff_t>(place));
  uncount(write, place < sent_);
  return write;
}

void Writes::fail(const Write& write) {
  ++failed_;
  in_.answers.add(write.request, write.number == 0 ? Answer(Rejected()) : Unknown());
}

// --- To the leader ---

bool Writes::may_send() const {
  return leader_.second && sent_ < queue_.size() &&
         (sent_bytes_ < in_.options.forwarded_bytes_max || queue_[sent_].position);
}

void Writes::send(Instant now) {
  if (queue_.empty()) return;
  const raft::RaftConfig& times = in_.raft.config();
  const std::pair leader(in_.raft.term(), in_.raft.leader());
  if (std::exchange(leader_, leader) != leader || now >= repeat_at_) sent_ = sent_bytes_ = 0;
  if (sent_ == 0) repeat_at_ = Instant::never();
  send_at_ = std::max(send_at_, now);
  while (send_at_ == now && may_send()) {
    if (!send_next()) send_at_ = now + times.heartbeat_interval / 4;
  }
  if (sent_ > 0 && leader.second != self_) {
    // Long writes take longer, and their copies would overflow the buffer of the link.
    const auto rounds = static_cast<std::int64_t>(1 + sent_bytes_ / (2 * limits::kAppendBytes));
    repeat_at_ = std::min(repeat_at_, now + times.election_timeout_min / 2 * rounds);
  }
}

// False: this node is the leader, and cannot take the write now.
bool Writes::send_next() {
  Write& write = queue_[sent_];
  if (write.position) {
    ++sent_;
    return true;
  }
  if (write.is_cancelled) {
    give_up(sent_);
    return true;
  }
  if (write.number == 0) write.applied = in_.applied;
  const std::uint64_t number = write.number == 0 ? ++last_number_ : write.number;
  const kv::CallCommand call{
      .origin = kv::Origin{self_, life_, number, write.applied, write.request},
      .memory_max = in_.budget.keys_max(),
      .operation = write.operation.view(),
      .caller = in_.machine.store().users().for_log(write.caller.view())};
  if (leader_.second != self_) {
    in_.peers.send_frame(*leader_.second, Forward{SharedBytes::copy_of(encode(call))});
  } else if (const auto refusal =
                 in_.log.propose({encode(in_.budget.with_limits(call)), write.has_put}, send_at_)) {
    if (write.number != 0 || !std::holds_alternative<DiskFull>(*refusal)) return false;
    in_.answers.add(take(sent_).request, *refusal);
    return true;
  }
  write.number = number;
  ++sent_;
  sent_bytes_ += write.operation.size();
  return true;
}

// Valid until the next call.
ByteView Writes::encode(const kv::CallCommand& call) {
  command_.clear();
  kv::encode_call(call, command_);
  return command_;
}

// A command that cannot be taken is dropped: its node sends it again.
void Writes::on_forward(NodeId from, ByteView command) {
  const std::optional<kv::CallCommand> call = kv::decode_call(command);
  kv::Operation operation;
  if (!call || !call->origin || call->origin->node != from ||
      kv::decode_operation(call->operation, operation, RequestLimits::widest())) {
    return in_.reporter.ignore("an invalid write from " + name_of(from));
  }
  raft::Raft& raft = in_.raft;
  if (!raft.is_leader()) return;
  const kv::Origin& origin = *call->origin;
  Proposed& last = proposed_[from];
  // It would have no effect. A slow cluster must not fill its log with repetitions.
  if (last.term == raft.term() && last.life == origin.life && origin.number <= last.number) return;
  const Proposal proposal{encode(in_.budget.with_limits(*call)), kv::has_put(operation)};
  if (in_.log.propose(proposal, in_.clock.now())) return;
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
    queue_.front().number = 0;
    if (queue_.front().position) {
      give_up(0);
    } else {
      bytes_ += queue_.front().operation.size();
      queue_.push_back(take(0));
    }
  }
}

void Writes::on_done(Answer answer) {
  // This node knew of no rule yet, and sent the write without its user (Users::for_log).
  const auto* failed = std::get_if<Failed>(&answer);
  if (failed && failed->why == kv::Failure::kNoUser && !queue_.front().caller.user.empty()) {
    return number_anew(queue_.front().number);
  }
  in_.answers.add(take(0).request, std::move(answer));
}

void Writes::on_applied(LogPosition position, kv::Verdict verdict) {
  while (!queue_.empty() && queue_.front().position) {
    const Write& write = queue_.front();
    if (write.position == position) {
      in_.answers.add(write.request, answer_to(write, verdict));
      take(0);
    } else if (write.position->index <= position.index || write.position->term < position.term) {
      number_anew(write.number);  // another leader's entries were committed in its place
    } else {
      return;
    }
  }
}

Answer Writes::answer_to(const Write& write, kv::Verdict verdict) const {
  const Index entry = write.position->index;
  if (write.kind == Kind::kRegister) return Registered{SessionId(entry.value())};
  if (verdict == kv::Verdict::kDenied) return Failed{kv::Failure::kDenied, entry};
  if (verdict == kv::Verdict::kNoSpace) return Failed{kv::Failure::kNoSpace, entry};
  if (verdict == kv::Verdict::kStopped)
    return Failed{*in_.machine.store().alarms().refusal({kv::Put()}), entry};
  if (kv::is_refusal(verdict)) return PutRefused{verdict};
  return PutDone();
}

void Writes::on_restored() {
  while (!queue_.empty() && queue_.front().number != 0) {
    const Write& write = queue_.front();
    if (write.position) {
      give_up(0);
      continue;
    }
    const kv::Verdict verdict =
        in_.machine.origins().verdict_on({self_, life_, write.number, write.applied});
    if (verdict == kv::Verdict::kApplied) return;  // it can still take effect
    verdict == kv::Verdict::kRepeated ? give_up(0) : number_anew(write.number);
  }
}

void Writes::expire(Instant now) {
  if (now < expires_at_) return;
  expires_at_ = Instant::never();
  // In one pass: timeouts differ, so thousands may end in the middle of the queue.
  const std::size_t sent = sent_;
  std::size_t place = 0;
  std::erase_if(queue_, [&](const Write& write) {
    const bool is_sent = place++ < sent;
    if (now < write.deadline) {
      expires_at_ = std::min(expires_at_, write.deadline);
      return false;
    }
    uncount(write, is_sent);
    fail(write);
    return true;
  });
}

Instant Writes::next_deadline() const {
  if (queue_.empty()) return Instant::never();
  return std::min({expires_at_, repeat_at_, may_send() ? send_at_ : Instant::never()});
}

}  // namespace vesper::node
