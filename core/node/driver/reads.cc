#include "core/node/driver/reads.h"

#include "core/base/memory_plan.h"
#include "core/node/driver/writes.h"

namespace vesper::node {

void Reads::add(RequestId request, ByteView operation, kv::Access access, kv::Caller caller,
                Requester requester) {
  const Instant now = in_.clock.now();
  Read read{request,
            SharedBytes::copy_of(operation),
            now + in_.options.call_timeout,
            in_.read_index.next_id(),
            kv::KeptCaller::of(caller),
            answer_of};
  read.requester = requester;
  expires_at_ = std::min(expires_at_, read.deadline);
  if (access == kv::Access::kLocalRead) return ready_.push_back(std::move(read));
  waiting_.push_back(std::move(read));
  ask_at_ = now;
}

void Reads::add_without_retry(RequestId request, const kv::Operation& operation, kv::Caller caller,
                              Duration timeout, AnswerOf answer) {
  const Instant now = in_.clock.now();
  const RequestId batch = in_.read_index.next_id();
  if (!in_.read_index.ask(now)) return in_.answers.add(request, Overloaded{Overload::kReads});
  scratch_.clear();
  kv::encode_operation(operation, scratch_);
  waiting_.push_back({request, SharedBytes::copy_of(scratch_), now + timeout, batch,
                      kv::KeptCaller::of(caller), std::move(answer), /*retries=*/false});
  expires_at_ = std::min(expires_at_, now + timeout);
}

// --- The read index ---

void Reads::ask(Instant now) {
  if (now < ask_at_) return;
  ask_at_ = Instant::never();
  if (waiting_.empty()) return;
  last_batch_ = in_.read_index.next_id();
  if (!in_.read_index.ask(now)) on_lost(last_batch_);
}

void Reads::on_lost(RequestId read) {
  auto lost = std::partition_point(waiting_.begin(), waiting_.end(),
                                   [&](const Read& each) { return each.batch < read; });
  for (; lost != waiting_.end() && lost->batch == read; ++lost) {
    if (!lost->retries) cancel(lost->request);
  }
  if (read != last_batch_) return;  // the last batch serves all calls
  ask_at_ = std::min(ask_at_, in_.clock.now() + in_.retry_interval);
}

// --- The store ---

bool Reads::serve() {
  for (; !granted_.empty() && !waiting_.empty(); granted_.pop_front()) {
    const raft::GrantedRead granted = granted_.front();
    if (granted.request >= waiting_.front().batch && granted.index > in_.applied) break;
    for (; !waiting_.empty() && waiting_.front().batch <= granted.request; waiting_.pop_front()) {
      ready_.push_back(std::move(waiting_.front()));
    }
  }
  if (waiting_.empty() && !granted_.empty()) granted_.clear();
  if (!in_.freshness.is_current()) return false;

  // A read that waits must not keep compacted history alive.
  if (is_delaying_ && oldest_revision() < in_.machine.store().keys().compacted()) on_restored();
  const std::uint64_t slice = in_.options.slice_keys;
  const std::optional<std::size_t> place = next_long_read();
  if (place) {
    LongRead& read = long_[*place];
    read.is_new = false;
    kv::Work work(slice);
    if (in_.machine.read(read.execution, work)) {
      in_.answers.add(read.request, read.answer(read.execution, read.applied));
      long_.erase(long_.begin() + static_cast<std::ptrdiff_t>(*place));
    }
    work_ += slice - work.left();
  }
  if (long_.size() > in_.options.long_reads_max) refuse_late();
  const bool has_worked = place || !ready_.empty();
  for (kv::Work work(slice); !ready_.empty() && work.is_left(); ready_.pop_front()) {
    begin(std::move(ready_.front()), work);
  }
  return !ready_.empty() || (has_worked && !long_.empty());
}

std::uint64_t Reads::memory() const {
  std::uint64_t sum = 0;
  for (const LongRead& read : long_) sum += read.execution.memory();
  return sum;
}

// Only the oldest take turns: each holds memory for all that it has found. But every read gets one
// slice early, so that a page of a few hundred keys does not wait behind them.
// When their memory is used up, they end one after the other.
std::optional<std::size_t> Reads::next_long_read() {
  if (long_.empty()) return std::nullopt;
  const bool is_full = memory() > MemoryPlan(in_.options.memory_limit).buffers() / 2;
  const auto first_new =
      std::find_if(long_.begin(), long_.end(), [](auto& each) { return each.is_new; });
  if ((++turns_ % 2 == 0 || is_delaying_) && first_new != long_.end() && !is_full)
    return static_cast<std::size_t>(first_new - long_.begin());
  if (is_delaying_) return std::nullopt;
  if (is_full) return 0;
  if (turns_ % 4 == 1 && long_.size() > in_.options.long_reads_max) return oldest_of_next_client();
  return turns_ / 4 % std::min(long_.size(), in_.options.long_reads_max);
}

// So that no client waits for the whole queue of another.
std::size_t Reads::oldest_of_next_client() {
  const auto next = std::ranges::min_element(long_, {}, [this](const LongRead& each) {
    return std::pair(each.requester.client <= last_client_, each.requester.client);
  });
  last_client_ = next->requester.client;
  return static_cast<std::size_t>(next - long_.begin());
}

// Otherwise each read of a long queue would get its turns just before its client leaves.
void Reads::refuse_late() {
  const Instant now = in_.clock.now();
  const auto first = long_.begin() + static_cast<std::ptrdiff_t>(in_.options.long_reads_max);
  const auto end = std::find_if(first, long_.end(), [&](auto& each) { return now < each.late_at; });
  for (auto late = first; late != end; ++late)
    in_.answers.add(late->request, Overloaded{Overload::kDeadline});
  long_.erase(first, end);
}

void Reads::begin(Read read, kv::Work& work) {
  kv::Operation operation;
  VESPER_CHECK(!kv::decode_operation(read.operation.view(), operation, RequestLimits::widest()));
  work.spend_decoding(read.operation.size());
  execution_.begin(std::move(operation), in_.machine.store());
  execution_.check_rights(read.caller.view(), in_.machine.store());
  execution_.limit_cost(in_.machine.store());
  const std::uint64_t share = in_.options.slice_keys / 8 + 1;
  kv::Work own(share);
  if (in_.machine.read(execution_, own)) {
    in_.answers.add(read.request, read.answer(execution_, in_.applied));
  } else {
    const std::optional<Duration> patience = read.requester.timeout;
    const Instant late_at = patience ? in_.clock.now() + *patience / 2 : Instant::never();
    long_.push_back({std::move(read), std::move(execution_), in_.applied, late_at});
  }
  work.spend(share - own.left());
  work_ += share - own.left();
}

kv::Revision Reads::oldest_revision() const {
  return long_.empty() ? INT64_MAX : long_.front().execution.oldest_revision();
}

void Reads::release_history() {
  const kv::Revision compacted = in_.machine.store().keys().compacted();
  if (long_.size() < 2 || long_[1].execution.oldest_revision() >= compacted) return;
  std::move(long_.begin() + 1, long_.end(), std::back_inserter(ready_));
  long_.erase(long_.begin() + 1, long_.end());
}

void Reads::on_restored() {
  for (Read& read : long_) ready_.push_back(std::move(read));
  long_.clear();
}

// --- Other ends ---

// Cancelled reads end here too, in one pass: a connection that ends may cancel thousands.
void Reads::expire(Instant now) {
  if (now < expires_at_ && cancelled_.empty()) return;
  expires_at_ = Instant::never();
  const auto ends = [&](const Read& read) {
    if (now < read.deadline && !cancelled_.contains(read.request)) {
      expires_at_ = std::min(expires_at_, read.deadline);
      return false;
    }
    in_.answers.add(read.request, Rejected());
    return true;
  };
  std::erase_if(waiting_, ends);
  std::erase_if(ready_, ends);
  std::erase_if(long_, ends);
  cancelled_.clear();
}

Instant Reads::next_deadline() const {
  const bool is_idle = waiting_.empty() && ready_.empty() && long_.empty();
  return is_idle ? Instant::never() : std::min(expires_at_, ask_at_);
}

void Reads::verify() const {
  VESPER_CHECK(std::ranges::is_sorted(waiting_, {}, &Read::batch));
  VESPER_CHECK(std::ranges::is_sorted(long_, {}, &LongRead::applied));
  for (const Read& read : waiting_)
    VESPER_CHECK(expires_at_ <= read.deadline && read.batch <= in_.read_index.next_id());
  for (const Read& read : ready_) VESPER_CHECK(expires_at_ <= read.deadline);
  for (const LongRead& read : long_)
    VESPER_CHECK(expires_at_ <= read.deadline && read.applied <= in_.applied);
  for (const LongRead& read : long_) read.execution.verify();
}

}  // namespace vesper::node
