#include "core/node/driver/forwards.h"

#include "core/node/flow/write_window.h"
#include "core/store/cost.h"

namespace vesper::node {

void Forwards::ApplyLag::follow(Index commit, Index applied, Instant now) {
  const bool is_slow = applied < commit && sample.age(now) > WriteWindow::kBytesTime;
  sample.reach(applied);
  is_long = is_slow || (is_long && !sample.empty());
  sample.note(commit, now);
}

void Forwards::on_forward(NodeId from, ByteView command) {
  const std::optional<kv::CallCommand> call = kv::decode_call(command);
  kv::Operation operation;
  if (!call || !call->origin || call->origin->node != from ||
      kv::decode_operation(call->operation, operation, RequestLimits::widest())) {
    return in_.reporter.ignore("an invalid write from " + name_of(from));
  }
  if (!in_.raft.is_leader()) return;
  // Drops a write that scans many keys while this leader is slow to apply entries. The sender's
  // WriteWindow does not hold such writes back, because the sender may apply entries faster.
  if (lag_.is_long && kv::scan_cost(operation, in_.machine.store().keys()) > in_.options.slice_keys)
    return;
  const Instant now = in_.clock.now();
  // A write without a put, such as a delete or a compaction, overtakes the queued puts, because it
  // may make room for them.
  const bool has_put = kv::has_put(operation);
  if (!(has_put && held_.contains(from)) && settle(*call, has_put, now)) return;
  if (!has_put && !std::holds_alternative<kv::Grant>(operation.what)) return;
  Queue& queue = held_[from];
  const std::uint64_t number = call->origin->number;
  if (queue.bytes >= in_.options.forwarded_bytes_max || queue.by_number.contains(number)) return;
  queue.by_number[number] = {SharedBytes::copy_of(command), now + in_.options.call_timeout,
                             has_put};
  queue.bytes += command.size();
  retry_at_ = std::min(retry_at_, now + retry_interval());
}

// Appends or drops the write, and returns true. Returns false if the leader is overloaded, and the
// write should wait for a retry.
bool Forwards::settle(const kv::CallCommand& call, bool has_put, Instant now) {
  raft::Raft& raft = in_.raft;
  const kv::Origin& origin = *call.origin;
  Proposed& last = proposed_[origin.node];
  // Drops a write that was already appended. A duplicate entry would have no effect, but a slow
  // cluster would fill its log with duplicates.
  if (last.term == raft.term() && last.life == origin.life && origin.number <= last.number)
    return true;
  command_.clear();
  kv::encode_call(in_.budget.with_limits(call), command_);
  if (const auto refusal = in_.log.propose({command_, has_put}, now))
    return !std::holds_alternative<Overloaded>(*refusal);
  last = {raft.term(), origin.life, origin.number};
  raft.tell_commit(origin.node, raft.log().last_index());
  return true;
}

void Forwards::run_turn(Instant now) {
  lag_.follow(in_.raft.commit(), in_.applied, now);
  if (now < retry_at_) return;
  if (!in_.raft.is_leader()) held_.clear();
  for (auto& [member, queue] : held_) retry(queue, now);
  std::erase_if(held_, [](const auto& each) { return each.second.by_number.empty(); });
  retry_at_ = held_.empty() ? Instant::never() : now + retry_interval();
}

void Forwards::retry(Queue& queue, Instant now) {
  for (auto& all = queue.by_number; !all.empty(); all.erase(all.begin())) {
    const auto& [command, until, has_put] = all.begin()->second;
    if (now < until && !settle(kv::decode_call(command.view()).value(), has_put, now)) return;
    queue.bytes -= command.size();
  }
  VESPER_CHECK(queue.bytes == 0);
}

void Forwards::verify() const {
  lag_.sample.verify(in_.raft.commit());
  VESPER_CHECK(held_.empty() || retry_at_ != Instant::never());
  for (const auto& [member, queue] : held_) {
    std::size_t bytes = 0;
    for (const auto& [number, held] : queue.by_number) bytes += held.command.size();
    VESPER_CHECK(bytes > 0 && queue.bytes == bytes);
  }
}

}  // namespace vesper::node
