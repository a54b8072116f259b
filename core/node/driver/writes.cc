#include "core/node/driver/writes.h"

#include "core/node/api/policy.h"

namespace vesper::node {

Answer answer_of(kv::Execution& execution, Index applied) {
  if (const auto failure = execution.failure()) return Failed{*failure, applied};
  if (!execution.has_outcome()) return Unknown();
  return Called{std::make_shared<kv::Outcome>(execution.take_outcome()), applied};
}

Writes::Writes(const Inputs& inputs, const Random& random)
    : in_(inputs), self_(in_.raft.id()), life_(random.draw({Purpose::kLife}, 0)) {}

// --- Admission ---

void Writes::add(RequestId request, const Arrival& arrival) {
  constexpr std::size_t kEntryHeadBytes = 64;
  const Instant now = in_.clock.now();
  const bool is_call = arrival.kind == Kind::kCall;
  Write write{.request = request,
              .kind = arrival.kind,
              .cost = {kEntryHeadBytes + arrival.bytes.size(), arrival.scans},
              .deadline = now + arrival.timeout,
              .has_put = arrival.has_put,
              .caller = kv::KeptCaller::of(arrival.caller)};
  const FairQueue::FlowId flow{arrival.requester.client, write.cost.is_light()};
  const std::optional<Duration> patience = is_call ? arrival.requester.timeout : arrival.timeout;
  if (size() == 0) window_.end_overload(now);
  // A third of the time is left for errors of the estimate.
  if (patience && !window_.has_spare_room(write.cost) &&
      window_.takes_longer(turns_.weight_before(flow), *patience / 3 * 2)) {
    window_.on_crowded();
    return in_.answers.add(request, Overloaded{Overload::kDeadline});
  }
  if (backlog_bytes_ > in_.options.waiting_write_bytes_max)
    return in_.answers.add(request, Overloaded{Overload::kWrites});
  expires_at_ = std::min(expires_at_, write.deadline);
  const bool is_admitted = backlog_.empty() && has_room(write);
  if (is_admitted && !is_call) return propose_once(std::move(write), arrival.bytes, now);
  write.bytes = SharedBytes::copy_of(arrival.bytes);
  if (is_admitted) return admit(std::move(write), now);
  backlog_bytes_ += write.bytes.size();
  turns_.push(flow, request, write.cost.weight());
  backlog_.emplace(request, Waiting{std::move(write), flow, now, patience});
}

bool Writes::has_room(const Write& next) const {
  return queue_.empty() || window_.has_room(next.cost, queue_.front().cost);
}

void Writes::admit_backlog(Instant now) {
  while (may_admit()) {
    const auto next = backlog_.find(turns_.front());
    if (is_late(next->second, now)) {
      in_.answers.add(take(next, FairQueue::Exit::kDropped).request,
                      Overloaded{Overload::kDeadline});
      continue;
    }
    Write write = take(next, FairQueue::Exit::kServed);
    if (write.kind == Kind::kCall) {
      admit(std::move(write), now);
    } else if (in_.raft.is_leader()) {
      const SharedBytes command = with_present_quota(std::exchange(write.bytes, {}));
      propose_once(std::move(write), command.view(), now);
    } else {
      fail(write);
    }
  }
  window_.on_crowded();
}

// The quota may have changed while a put has waited.
SharedBytes Writes::with_present_quota(SharedBytes command) {
  const auto decoded = kv::decode_put(command.view());
  if (!decoded.ok()) return command;
  const kv::PutCommand& put = decoded.value();
  const std::uint64_t quota = in_.budget.keys_max();
  if (put.memory_max == quota) return command;
  command_.clear();
  kv::encode_put(put.key, command.view().subspan(put.value_offset), command_, put.once, put.form,
                 put.caller, quota);
  return SharedBytes::copy_of(command_);
}

// A write that has hardly waited is never late: no other would do better.
bool Writes::is_late(const Waiting& waiting, Instant now) const {
  if (!waiting.patience) return false;
  const Duration needed = window_.overload_latency().value_or(Duration()) * 3 / 2;
  const Duration left = *waiting.patience - (now - waiting.since);
  return left < std::min(needed, *waiting.patience / 3 * 2);
}

// The timeout of a call is for a cluster that does not answer, not for a queue that moves.
Instant Writes::deadline_of(const Waiting& waiting) const {
  const Write& write = waiting.write;
  if (write.kind != Kind::kCall || completed_at_ < waiting.since) return write.deadline;
  return write.deadline + (completed_at_ - waiting.since);
}

Writes::Write Writes::take(Backlog::iterator waiting, FairQueue::Exit exit) {
  const Instant deadline = deadline_of(waiting->second);
  turns_.erase(waiting->second.flow, waiting->first, exit);
  Write write = std::move(backlog_.extract(waiting).mapped().write);
  write.deadline = deadline;
  backlog_bytes_ -= write.bytes.size();
  VESPER_CHECK(write.number == 0 && (!backlog_.empty() || backlog_bytes_ == 0));
  return write;
}

void Writes::admit(Write write, Instant now) {
  write.slot = window_.take(write.cost, now);
  queue_.push_back(std::move(write));
}

// Its client has little time, so it overtakes the calls that wait for their first turn. It cannot
// overtake one that waits to be sent again: an earlier copy of that may be in the log.
void Writes::propose_once(Write write, ByteView command, Instant now) {
  send_queue(now);
  const bool is_blocked = sent_ < queue_.size() && queue_[sent_].number != 0;
  const Proposal proposal{.command = command, .has_put = write.has_put, .is_urgent = true};
  if (auto refusal = is_blocked ? Overloaded{Overload::kWrites} : in_.log.propose(proposal, now))
    return in_.answers.add(write.request, std::move(*refusal));
  write.number = ++last_number_;
  write.position = {in_.raft.term(), in_.raft.log().last_index()};
  write.slot = window_.take(write.cost, now);
  queue_.insert(queue_.begin() + static_cast<std::ptrdiff_t>(sent_++), std::move(write));
}

// --- Leaving the queue ---

void Writes::cancel(RequestId request) {
  if (const auto waiting = backlog_.find(request); waiting != backlog_.end())
    return fail(take(waiting, FairQueue::Exit::kDropped));
  const auto write = std::find_if(queue_.begin(), queue_.end(),
                                  [&](const Write& each) { return each.request == request; });
  if (write == queue_.end()) return;
  write->is_cancelled = true;
  const auto place = static_cast<std::size_t>(write - queue_.begin());
  if (place >= sent_) give_up(place);
}

void Writes::uncount(const Write& write, bool is_sent) {
  window_.give_back(write.cost);
  if (is_sent) --sent_;
  VESPER_CHECK(sent_ <= queue_.size());
}

Writes::Write Writes::take(std::size_t place) {
  Write write = std::move(queue_[place]);
  queue_.erase(queue_.begin() + static_cast<std::ptrdiff_t>(place));
  uncount(write, place < sent_);
  return write;
}

void Writes::complete(Answer answer) {
  const Write write = take(0);
  window_.on_applied(write.slot, write.cost, turn_at_);
  completed_at_ = turn_at_;
  in_.answers.add(write.request, std::move(answer));
}

void Writes::fail(const Write& write) {
  ++failed_;
  in_.answers.add(write.request, write.number == 0 ? Answer(Rejected()) : Unknown());
}

// --- To the leader ---

void Writes::send(Instant now) {
  turn_at_ = now;
  send_queue(now);
  if (backlog_.empty()) return;
  admit_backlog(now);
  send_queue(now);
}

void Writes::send_queue(Instant now) {
  if (queue_.empty()) return;
  const raft::RaftConfig& times = in_.raft.config();
  const std::pair leader(in_.raft.term(), in_.raft.leader());
  if (std::exchange(leader_, leader) != leader) {
    window_.end_overload(now);
    sent_ = 0;
    repeats_ = 0;
  } else if (sent_ > 0 && now >= repeat_at()) {
    sent_ = 0;
    ++repeats_;
  }
  if (sent_ == 0) silent_since_.reset();
  send_at_ = std::max(send_at_, now);
  while (send_at_ == now && may_send()) {
    if (!send_next()) send_at_ = now + policy::kWriteRetry.in(times);
  }
  if (sent_ > 0 && leader.second != self_ && !silent_since_) silent_since_ = now;
}

// Copies of writes that are merely slow would make their link slower. A few bytes do no harm.
Instant Writes::repeat_at() const {
  if (!silent_since_) return Instant::never();
  const Instant earliest = *silent_since_ + policy::kWriteRepeat.in(in_.raft.config());
  if (window_.used().bytes < WriteCost::kLight) return earliest;
  return earliest +
         std::min(window_.drain_time() * 2 * (1 + repeats_), in_.options.call_timeout / 2);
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
      .operation = write.bytes.view(),
      .caller = in_.machine.store().users().for_log(write.caller.view())};
  if (leader_.second != self_) {
    in_.peers.send_frame(*leader_.second, Forward{SharedBytes::copy_of(encode(call))});
  } else if (const auto refusal =
                 in_.log.propose({encode(in_.budget.with_limits(call)), write.has_put}, send_at_)) {
    if (write.number != 0) return false;
    if (!std::holds_alternative<DiskFull>(*refusal)) return overtake_refused();
    in_.answers.add(take(sent_).request, *refusal);
    return true;
  }
  write.number = number;
  ++sent_;
  return true;
}

// The leader delays puts first, then grants, and other writes last, because a delete or a
// compaction may make the room for which the puts wait. Moves a write that may pass ahead of the
// refused write. False: there is none.
bool Writes::overtake_refused() {
  static constexpr int kHighest = 2;
  const auto precedence_of = [](const Write& write) {
    if (write.has_put) return 0;
    kv::Operation operation;
    const bool is_valid =
        !kv::decode_operation(write.bytes.view(), operation, RequestLimits::widest());
    return is_valid && std::holds_alternative<kv::Grant>(operation.what) ? 1 : kHighest;
  };
  const auto unsent = queue_.begin() + static_cast<std::ptrdiff_t>(sent_);
  const int refused = precedence_of(*unsent);
  if (refused == kHighest) return false;
  const auto other = std::find_if(unsent, queue_.end(),
                                  [&](const Write& each) { return precedence_of(each) > refused; });
  if (other == queue_.end()) return false;
  VESPER_CHECK(other->number == 0);
  std::rotate(unsent, other, other + 1);
  return true;
}

// Valid until the next call.
ByteView Writes::encode(const kv::CallCommand& call) {
  command_.clear();
  kv::encode_call(call, command_);
  return command_;
}

// --- From the log ---

void Writes::on_judged(const kv::Origin& origin, kv::Verdict verdict) {
  if (!is_own(origin) || verdict == kv::Verdict::kRepeated) return;
  number_anew(verdict == kv::Verdict::kApplied ? origin.number - 1 : origin.number);
  silent_since_.reset();
  repeats_ = 0;
}

// These numbers can no longer take effect.
void Writes::number_anew(std::uint64_t up_to) {
  while (!queue_.empty() && queue_.front().number != 0 && queue_.front().number <= up_to) {
    queue_.front().number = 0;
    if (queue_.front().position) {
      give_up(0);
    } else {
      admit(take(0), turn_at_);
    }
  }
}

void Writes::on_done(Answer answer) {
  // This node knew of no rule yet, and sent the write without its user (Users::for_log).
  const auto* failed = std::get_if<Failed>(&answer);
  if (failed && failed->why == kv::Failure::kNoUser && !queue_.front().caller.user.empty()) {
    return number_anew(queue_.front().number);
  }
  complete(std::move(answer));
}

void Writes::on_applied(LogPosition position, kv::Verdict verdict) {
  while (!queue_.empty() && queue_.front().position) {
    const Write& write = queue_.front();
    if (write.position == position) {
      complete(answer_to(write, verdict));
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
  return PutDone{verdict == kv::Verdict::kApplied ? in_.machine.store().keys().revision() : 0};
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
  for (auto next = backlog_.begin(); next != backlog_.end();) {
    const auto waiting = next++;
    if (const Instant deadline = deadline_of(waiting->second); now < deadline) {
      expires_at_ = std::min(expires_at_, deadline);
    } else {
      fail(take(waiting, FairQueue::Exit::kDropped));
    }
  }
}

Instant Writes::next_deadline() const {
  if (may_admit()) return turn_at_;
  if (queue_.empty()) return Instant::never();
  return std::min({expires_at_, repeat_at(), may_send() ? send_at_ : Instant::never()});
}

void Writes::verify() const {
  VESPER_CHECK(sent_ <= queue_.size());
  std::vector<WriteCost> costs;
  std::uint64_t previous = 0;
  for (const Write& write : queue_) {
    const bool is_sent = costs.size() < sent_;
    costs.push_back(write.cost);
    // A write without a number is answered as without effect, so no copy of it may be on its way.
    VESPER_CHECK(write.number != 0 || (!is_sent && !write.position));
    VESPER_CHECK(write.number == 0 || (previous < write.number && write.number <= last_number_));
    previous = write.number == 0 ? UINT64_MAX : write.number;
    VESPER_CHECK(write.position.has_value() == (write.kind != Kind::kCall));
    VESPER_CHECK(expires_at_ <= write.deadline);
  }
  window_.verify(costs);
  std::size_t bytes = 0;
  for (const auto& [request, waiting] : backlog_) {
    bytes += waiting.write.bytes.size();
    VESPER_CHECK(waiting.write.number == 0 && expires_at_ <= deadline_of(waiting));
  }
  VESPER_CHECK(backlog_bytes_ == bytes);
  turns_.verify(backlog_.size());
}

}  // namespace vesper::node
