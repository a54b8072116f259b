// What the machines of a world can do, from its configuration alone. The checkers of liveness take
// their bounds from here and not from what a run shows, so a node cannot excuse its own stall.
#pragma once

#include "sim/world/config.h"

namespace vesper::sim {

// Some entries of the log.
struct LogAmount {
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;  // of their payloads
  std::uint64_t framed_bytes() const;
};

// The slowest links, disks and processors among some machines.
class Capacity {
 public:
  // Of all machines.
  explicit Capacity(const WorldConfig& config);
  // Of two.
  Capacity(const WorldConfig& config, NodeId a, NodeId b);

  // Whether bytes or work take any time.
  bool is_limited() const;
  // Of a small request that is answered after a sync.
  Duration round_trip() const { return (delay_ + turn_delay_) * 2 + sync_; }
  // On average, for the longest value of the clients.
  Duration mean_round_trip() const {
    return mean_delay_ * 2 + turn_delay_ * 2 + mean_sync_ + time_to_pass(longest_value_);
  }
  // Until a member has stored this, if the leader keeps its window full.
  Duration time_for(LogAmount amount) const;
  // On average, until clients have written this within the limits of the nodes and their disks.
  Duration time_to_commit(LogAmount amount) const;
  // Until a disk has written so many entries with the longest value.
  Duration time_to_store(std::uint64_t entries) const {
    return time_for({entries, entries * longest_value_}, Duration(), window_bytes_);
  }
  // The most that a leader has on the way at once.
  std::uint64_t admitted_bytes() const;
  Duration time_for_snapshot(std::uint64_t bytes) const;
  // To apply the writes that all members admit even in an overload, and one scan of all keys.
  Duration time_to_apply() const;

  // Whether heartbeats and their replies can be in time beside any other work.
  bool carries_heartbeats() const;
  // Whether some of the clients' puts can be in time under any load. That needs more than one entry
  // in each round trip, and well under the request timeout for one value.
  bool carries_puts() const;
  // Whether the timeouts leave room for the several round trips of a keep-alive, or of a handover.
  bool is_prompt() const {
    return mean_round_trip() * 8 <=
           std::min(config_.node.shorter_timeout(), config_.node.raft.election_timeout_min * 2);
  }
  // Whether the clients may write more than half of what the machines carry.
  bool is_overloaded() const;
  // What the limits add to the recovery from a fault at this time: a quorum may need a member that
  // has to fetch everything.
  Duration time_to_refill(Instant at) const;

 private:
  Capacity(const WorldConfig& config, const std::vector<NodeId>& nodes);
  Duration time_for(LogAmount amount, Duration round_trip, std::uint64_t window_bytes) const;
  // Through a processor, a link and a disk.
  Duration time_to_pass(std::uint64_t bytes) const;

  const WorldConfig& config_;
  Bandwidth bandwidth_;
  std::uint64_t window_bytes_ = limits::kInflightBytes;  // what passes in one round trip
  std::uint64_t disk_size_ = UINT64_MAX;
  bool reorders_ = false;
  Bandwidth throughput_;
  Duration delay_;
  Duration sync_;
  Duration mean_delay_;
  Duration mean_sync_;
  Duration mean_spike_;  // of any operation of a disk
  Duration turn_delay_ = config_.turn_delay_max;
  Duration per_input_;
  Duration per_kib_;
  Duration per_key_;
  std::uint64_t written_each_second_ = 0;  // bytes that the clients offer
  std::uint64_t longest_value_ = 0;
};

}  // namespace vesper::sim
