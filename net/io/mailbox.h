// Passes batches of messages from one thread to another, in order. The mailbox has no size limit of
// its own; the senders' flow control keeps it small (net/io/messages.h).
#pragma once

#include <algorithm>
#include <functional>
#include <iterator>
#include <mutex>
#include <vector>

namespace vesper::net::io {

template <class Message>
class Mailbox {
 public:
  using Batch = std::vector<Message>;
  // `wake` must wake the receiving thread, so that the thread calls take().
  explicit Mailbox(std::function<void()> wake) : wake_(std::move(wake)) {}

  // Moves all messages out of `batch`. Does not wake the receiver; call wake() for that.
  void put(Batch& batch) {
    const std::lock_guard lock(mutex_);
    if (waiting_.empty()) return waiting_.swap(batch);
    std::move(batch.begin(), batch.end(), std::back_inserter(waiting_));
    batch.clear();
  }
  void wake() const { wake_(); }

  // For the receiving thread. The result is valid until the next call.
  Batch& take() {
    taken_.clear();
    const std::lock_guard lock(mutex_);
    taken_.swap(waiting_);
    return taken_;
  }

 private:
  const std::function<void()> wake_;
  std::mutex mutex_;
  Batch waiting_;  // guarded by mutex_
  Batch taken_;
};

}  // namespace vesper::net::io
