#include "core/node/driver/writes.h"

namespace vesper::node {

Answer answer_of(kv::Execution& execution, Index applied) {
  if (const auto failure = execution.failure()) return Failed{*failure, applied};
  if (!execution.has_outcome()) return Unknown();
  return Called{std::make_shared<kv::Outcome>(execution.take_outcome()), applied};
}

Writes::Writes(const Inputs& inputs, const Random& random)
    : in_(inputs), self_(in_.raft.id()), life_(random.draw({Purpose::kLife}, 0)) {}

void Writes::add(RequestId request, ByteView operation, kv::Caller caller) {
  if (bytes_ > in_.options.waiting_write_bytes_max) return in_.answers.add(request, Overloaded());
  const Instant deadline = in_.clock.now() + in_.options.call_timeout;
  queue_.push_back(
      {request, SharedBytes::copy_of(operation), deadline, kv::KeptCaller::of(caller)});
  bytes_ += operation.size();
  expires_at_ = std::min(expires_at_, deadline);
}

void Writes::add_without_retry(RequestId request, ByteView command, Duration timeout,
                               Success success) {
  const Instant now = in_.clock.now();
  if (auto refusal = in_.log.propose(command, now))
    return in_.answers.add(request, std::move(*refusal));
  const LogPosition position{in_.raft.term(), in_.raft.log().last_index()};
  // This node led before, lost the end of its log and leads again. An older proposal at this index
  // may still be in another node's log, so its result is unknown.
  while (!proposals_.empty() && proposals_.back().position.index >= position.index) {
    in_.answers.add(proposals_.back().request, Unknown());
    proposals_.pop_back();
  }
  proposals_.push_back({request, position, now + timeout, success});
}

void Writes::end_proposal(Answer answer) {
  if (std::holds_alternative<Unknown>(answer) || std::holds_alternative<Rejected>(answer))
    ++failed_;
  in_.answers.add(proposals_.front().request, std::move(answer));
  proposals_.pop_front();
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
  ++failed_;
  const Write write = take(place);
  in_.answers.add(write.request, write.number == 0 ? Answer(Rejected()) : Unknown());
}

// --- To the leader ---

bool Writes::may_send() const {
  return leader_.second && sent_ < queue_.size() && sent_bytes_ < in_.options.forwarded_bytes_max;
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
  } else if (const auto refusal = in_.log.propose(encode(in_.budget.with_limits(call)), send_at_)) {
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
  if (!call || !call->origin || call->origin->node != from) {
    return in_.reporter.ignore("an invalid write from " + name_of(from));
  }
  raft::Raft& raft = in_.raft;
  if (!raft.is_leader()) return;
  const kv::Origin& origin = *call->origin;
  Proposed& last = proposed_[from];
  // It would have no effect. A slow cluster must not fill its log with repetitions.
  if (last.term == raft.term() && last.life == origin.life && origin.number <= last.number) return;
  if (in_.log.propose(encode(in_.budget.with_limits(*call)), in_.clock.now())) return;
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
  in_.answers.add(take(0).request, std::move(answer));
}

void Writes::on_applied(LogPosition position, kv::Verdict verdict) {
  if (proposals_.empty() || proposals_.front().position.index > position.index) return;
  // If another leader's entry was committed at this index, the proposal can never take effect.
  if (proposals_.front().position != position) return end_proposal(Rejected());
  if (verdict == kv::Verdict::kDenied)
    return end_proposal(Failed{kv::Failure::kDenied, position.index});
  if (verdict == kv::Verdict::kStopped)
    return end_proposal(Failed{*in_.machine.store().alarms().refusal({kv::Put()}), position.index});
  if (kv::is_refusal(verdict)) return end_proposal(PutRefused{verdict});
  end_proposal(proposals_.front().success(position.index));
}

void Writes::on_restored() {
  while (!proposals_.empty() && proposals_.front().position.index <= in_.applied)
    end_proposal(Unknown());
  while (!queue_.empty() && queue_.front().number != 0) {
    const Write& write = queue_.front();
    const kv::Verdict verdict =
        in_.machine.origins().verdict_on({self_, life_, write.number, write.applied});
    if (verdict == kv::Verdict::kApplied) return;  // it can still take effect
    verdict == kv::Verdict::kRepeated ? give_up(0) : number_anew(write.number);
  }
}

void Writes::expire(Instant now) {
  while (!proposals_.empty() && proposals_.front().deadline <= now) end_proposal(Unknown());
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
  const Instant proposal = proposals_.empty() ? Instant::never() : proposals_.front().deadline;
  if (queue_.empty()) return proposal;
  return std::min({proposal, expires_at_, repeat_at_, may_send() ? send_at_ : Instant::never()});
}

}  // namespace vesper::node
