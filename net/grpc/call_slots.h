// Limits how many gRPC calls of one connection run at once, so that a burst does not use up the
// client's share of the node's limit on requests in progress. Each running call takes a slot, and
// further calls wait in a queue. A long-lived stream gives its slot back, because the stream may be
// waiting for a queued call.
//
// HTTP/2's limit on streams cannot replace the slots: that limit counts all streams alike, and
// gRPC's C library does not begin its queued calls when that limit rises.
#pragma once

#include <cstdint>
#include <map>

#include "core/base/check.h"

namespace vesper::net {

class CallSlots {
 public:
  using Id = std::int32_t;

  bool admits_new() const { return queue_.empty() && used_ < kSlots; }
  bool admits_queued() const { return !queue_.empty() && used_ < kSlots; }
  void take() {
    VESPER_CHECK(used_ < kSlots);
    ++used_;
  }
  void give_back() {
    VESPER_CHECK(used_ > 0);
    --used_;
  }

  // Queues the call `id`. Call enqueue() again for each further part of the call's request.
  void enqueue(Id id, std::size_t bytes) {
    queue_[id] += bytes;
    queued_bytes_ += bytes;
  }
  void dequeue(Id id) {
    VESPER_CHECK(queue_.contains(id));
    queued_bytes_ -= queue_.extract(id).mapped();
  }
  bool has_queued() const { return !queue_.empty(); }
  Id first_queued() const { return queue_.begin()->first; }
  bool is_queue_full() const { return queued_bytes_ >= kQueuedBytes; }

 private:
  static constexpr std::size_t kSlots = 1024;
  static constexpr std::size_t kQueuedBytes = std::size_t{16} * 1024 * 1024;

  std::size_t used_ = 0;
  std::map<Id, std::size_t> queue_;  // queued call -> bytes of its request so far
  std::size_t queued_bytes_ = 0;
};

}  // namespace vesper::net
