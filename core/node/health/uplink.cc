#include "core/node/health/uplink.h"

#include <algorithm>

namespace vesper::node {

void Uplink::run_turn(Workload forwarded, Instant now) {
  bytes_ = std::max(pings_.empty() ? 0 : bytes_, forwarded.bytes);
  if (std::max(forwarded.time, delay(now)) < election_) return;
  if (now >= next_ping_) {
    next_ping_ = now + policy::kPingInterval.in(raft_.config());
    if (pings_.size() < policy::kTimedPings) pings_.push_back(now);
    peers_.send_frame(*raft_.leader(),
                      LinkProbe{LinkProbe::Step::kBulkPing,
                                LinkProbe::id_at(now),
                                {},
                                was_quick_ ? std::min(bytes_, policy::kSeveralPackets) : 0});
  }
  const Duration rest =
      (speed_check_ && !speed_check_->has_passed() ? policy::kFailedSpeedCheckPause
                                                   : policy::kSpeedCheckPause)
          .in(raft_.config());
  if (delay(now) < election_ || now < tried_at_ + rest) return;
  tried_at_ = now;
  speed_check_.emplace(raft_, peers_, far_better_than({delay(now), bytes_}, raft_.config()), now);
}

bool Uplink::is_slower_than(Duration time, Instant now) const {
  return delay(now) > time + policy::kTimeOfByte * static_cast<std::int64_t>(bytes_) &&
         now >= complains_until_;
}

void Uplink::on_pong(NodeId from, std::uint64_t id, Instant now) {
  if (from == raft_.leader()) {
    was_quick_ = delay(now) < policy::kPingInterval.in(raft_.config());
    while (!pings_.empty() && LinkProbe::id_at(pings_.front()) <= id) pings_.pop_front();
  } else if (speed_check_ && speed_check_->on_pong(from, id, now)) {
    complains_until_ = now + policy::kBlameLeader.in(raft_.config());
    peers_.send_frame(*raft_.leader(),
                      LinkProbe{LinkProbe::Step::kComplaint, id, delay(now), bytes_});
  }
}

void Uplink::verify() const {
  VESPER_CHECK(pings_.size() <= policy::kTimedPings && std::ranges::is_sorted(pings_));
  if (speed_check_) speed_check_->verify();
}

}  // namespace vesper::node
