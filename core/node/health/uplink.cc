#include "core/node/health/uplink.h"

#include <algorithm>

namespace vesper::node {

void Uplink::run_turn(Workload forwarded, Instant now) {
  constexpr std::size_t kKeptPings = 64;
  constexpr std::int64_t kRestAfterFailure = 8;
  bytes_ = std::max(pings_.empty() ? 0 : bytes_, forwarded.bytes);
  if (std::max(forwarded.time, delay(now)) < election_) return;
  if (now >= next_ping_) {
    next_ping_ = now + election_ / 4;
    if (pings_.size() < kKeptPings) pings_.push_back(now);
    peers_.send_frame(*raft_.leader(),
                      LinkProbe{LinkProbe::Step::kBulkPing,
                                LinkProbe::id_at(now),
                                {},
                                was_quick_ ? std::min(bytes_, kSeveralPackets) : 0});
  }
  const Duration rest = election_ * (trial_ && !trial_->has_passed() ? kRestAfterFailure : 1);
  if (delay(now) < election_ || now < tried_at_ + rest) return;
  tried_at_ = now;
  trial_.emplace(raft_, peers_, far_better_than({delay(now), bytes_}, raft_.config()), now);
}

// A long value on a narrow link is no fault.
bool Uplink::is_slower_than(Duration time, Instant now) const {
  constexpr Duration kByteAtOneMegabit = Duration::microseconds(8);
  return delay(now) > time + kByteAtOneMegabit * static_cast<std::int64_t>(bytes_) &&
         now >= complains_until_;
}

void Uplink::on_pong(NodeId from, std::uint64_t id, Instant now) {
  if (from == raft_.leader()) {
    was_quick_ = delay(now) < election_ / 4;
    while (!pings_.empty() && LinkProbe::id_at(pings_.front()) <= id) pings_.pop_front();
  } else if (trial_ && trial_->on_pong(from, id, now)) {
    complains_until_ = now + election_ * 2;
    peers_.send_frame(*raft_.leader(),
                      LinkProbe{LinkProbe::Step::kComplaint, id, delay(now), bytes_});
  }
}

}  // namespace vesper::node
