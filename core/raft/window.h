// Flow control for one member: tracks the unacknowledged entries or snapshot pieces, and limits
// their bytes. The limit is what the member receives in three round trips plus 50 ms. A lower limit
// would leave the link idle while TCP repairs a loss. A higher limit would only fill queues, and a
// router's queue delays the heartbeats too.
#pragma once

#include <deque>

#include "core/base/bytes.h"
#include "core/base/time.h"

namespace vesper::raft {

class Window {
 public:
  explicit Window(std::size_t requests_max);

  // Whether another request may be sent. That request may take the bytes in flight beyond the
  // limit.
  bool has_room() const { return requests_.size() < requests_max_ && bytes_ < limit_; }
  bool is_empty() const { return requests_.empty(); }
  std::size_t limit() const { return limit_; }
  std::size_t bytes() const { return bytes_; }

  // `end` is the log index or the snapshot offset at which the request ends. It must rise with each
  // request.
  void on_sent(Instant now, std::uint64_t end, std::size_t bytes);
  void on_acknowledged(Instant now, std::uint64_t end);
  // Forgets all requests in flight, after a loss. Keeps the limit.
  void clear();
  // See Raft::encode_state.
  void encode_state(ByteWriter& out) const;

  // The requests in flight must end after `acknowledged`, and the newest one at `sent`.
  void verify(std::uint64_t acknowledged, std::uint64_t sent) const;

 private:
  struct Request {
    std::uint64_t end = 0;
    std::size_t bytes = 0;
    std::size_t ahead = 0;  // bytes that were in flight when this request was sent
    Instant sent_at;
  };
  void adapt(const Request& request, Duration took);

  std::size_t requests_max_;
  std::size_t limit_;
  Duration round_trip_;           // includes the member's disk write, but no queueing
  std::deque<Request> requests_;  // oldest first
  std::size_t bytes_ = 0;
};

}  // namespace vesper::raft
