#include "core/node/reads.h"

#include "core/node/node.h"

namespace vesper::node {

void Reads::add(RequestId request, ByteView operation, kv::Access access, kv::Caller caller) {
  const Instant now = running_.node().now();
  Read read{request, SharedBytes::copy_of(operation),
            now + running_.node().config().store.call_timeout, next_batch_,
            kv::KeptCaller::of(caller)};
  expires_at_ = std::min(expires_at_, read.deadline);
  if (access == kv::Access::kLocalRead) return ready_.push_back(std::move(read));
  waiting_.push_back(std::move(read));
  ask_at_ = now;
}

// --- The read index ---

void Reads::ask(Instant now) {
  if (now < ask_at_) return;
  ask_at_ = Instant::never();
  if (waiting_.empty()) return;
  const RequestId batch = std::exchange(next_batch_, next_batch_.next());
  if (!running_.ask_read_index(batch, now)) on_lost(batch);
}

void Reads::on_lost(RequestId read) {
  if (read.next() != next_batch_) return;  // a later batch serves its reads too
  const Node& node = running_.node();
  ask_at_ = std::min(ask_at_, node.now() + node.config().raft.heartbeat_interval);
}

// --- The store ---

bool Reads::serve() {
  for (; !granted_.empty() && !waiting_.empty(); granted_.pop_front()) {
    const raft::GrantedRead granted = granted_.front();
    if (granted.request >= waiting_.front().batch && granted.index > running_.applied()) break;
    for (; !waiting_.empty() && waiting_.front().batch <= granted.request; waiting_.pop_front()) {
      ready_.push_back(std::move(waiting_.front()));
    }
  }
  if (waiting_.empty() && !granted_.empty()) granted_.clear();

  const std::uint64_t slice = running_.node().config().store.slice_keys;
  if (!long_.empty()) {
    const std::size_t place = next_long_read();
    LongRead& read = long_[place];
    read.is_new = false;
    if (kv::Work work(slice); running_.machine().read(read.execution, work)) {
      running_.node().waiters().answer(read.request, answer_of(read.execution, read.applied));
      long_.erase(long_.begin() + static_cast<std::ptrdiff_t>(place));
    }
  }
  std::size_t begun = 0;
  for (kv::Work work(slice); !ready_.empty() && work.is_left(); ready_.pop_front()) {
    if (begun++ % kv::KeyTree::kPrefetchedKeys == 0) {
      running_.machine().store().keys().tree().prefetch(
          ready_, [](const Read& read) { return kv::key_of_operation(read.operation.view()); });
    }
    begin(std::move(ready_.front()), work);
  }
  return !ready_.empty() || !long_.empty();
}

// Only the oldest take turns: each holds memory for all that it has found. But every read gets one
// slice early, so that a page of a few hundred keys does not wait behind them.
std::size_t Reads::next_long_read() {
  const auto first_new =
      std::find_if(long_.begin(), long_.end(), [](auto& each) { return each.is_new; });
  if (++turns_ % 2 == 0 && first_new != long_.end())
    return static_cast<std::size_t>(first_new - long_.begin());
  return turns_ / 2 % std::min(long_.size(), limits::kLongReads);
}

void Reads::begin(Read read, kv::Work& work) {
  kv::Operation operation;
  VESPER_CHECK(!kv::decode_operation(read.operation.view(), operation));
  work.spend_decoding(read.operation.size());
  execution_.begin(std::move(operation), running_.machine().store());
  execution_.check_rights(read.caller.view(), running_.machine().store());
  const std::uint64_t share = running_.node().config().store.slice_keys / 8 + 1;
  kv::Work own(share);
  if (running_.machine().read(execution_, own)) {
    running_.node().waiters().answer(read.request, answer_of(execution_, running_.applied()));
  } else {
    long_.push_back({std::move(read), std::move(execution_), running_.applied()});
  }
  work.spend(share - own.left());
}

kv::Revision Reads::oldest_revision() const {
  return long_.empty() ? INT64_MAX : long_.front().execution.oldest_revision();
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
    running_.node().waiters().answer(read.request, Rejected());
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

}  // namespace vesper::node
