// Decides which messages a busy leader may delay, to batch them with later messages. Each delivery
// costs a follower a wake-up and an fsync, however few entries it has, so fewer and larger
// deliveries raise the throughput. To Raft the delays look like a slower network, so they cannot
// affect safety. Replication owns this class.
#pragma once

#include <map>
#include <optional>

#include "core/raft/raft.h"

namespace vesper::node {

class Pacing {
 public:
  // A leader is busy for kBusyTime after it had this many uncommitted entries.
  static constexpr std::uint64_t kBusyEntries = 16;
  static constexpr FixedWait kBusyTime{WaitKind::kBatching, Duration::milliseconds(20)};
  // Clients that were just answered write again soon. So a batch waits until it has entries from
  // this percentage of the recent writers. The wait is limited to kWhileGathering, and to the time
  // that the follower took to acknowledge an earlier batch.
  static constexpr std::uint64_t kGatheredPercent = 90;
  static constexpr FixedWait kWhileGathering{WaitKind::kBatching, Duration::milliseconds(2)};
  // The delay for a spare follower: one that is not needed for commits, because a quorum is ahead
  // of it. If a member of that quorum falls behind the spare follower, the two swap roles.
  static constexpr FixedWait kWhileSpare{WaitKind::kBatching, Duration::milliseconds(20)};
  // A linearizable read needs a round of heartbeats that only a quorum has to answer. So if at
  // least kBusyReads reads were waiting within the last kBetweenRounds, heartbeats to the followers
  // outside that quorum are delayed by kBetweenRounds. With fewer reads no heartbeat is delayed,
  // because latency is lowest if the fastest followers can answer.
  static constexpr FixedWait kBetweenRounds{WaitKind::kBatching, Duration::milliseconds(10)};
  static constexpr std::size_t kBusyReads = 3;

  Pacing() = default;
  explicit Pacing(const WaitScales& waits) : waits_(waits) {}

  struct Leadership {
    const raft::Configuration& configuration;
    const std::vector<raft::Progress>& progress;  // in the order of the configuration
    std::uint64_t uncommitted = 0;
    std::size_t reads = 0;  // the reads that wait for a round of heartbeats
  };

  // How long this message may wait in the outbox.
  Duration delay(const raft::Message& message, const raft::Raft& raft, Instant now);
  void end_turn(const raft::Raft& raft, Instant now);
  // These two functions implement `delay` and `end_turn` above, without needing a Raft object.
  Duration delay(const raft::Message& message, const Leadership& leader, Instant now);
  void watch(const raft::Progress& follower, Instant now);
  void verify() const;

 private:
  // Entries that are sent to a follower together.
  struct Batch {
    Index after;
    Instant leaves_at;
  };
  struct Follower {
    Batch newest;
    std::optional<Batch> timed;  // the unacknowledged batch whose round trip is being measured
    Duration took;
    Index told;  // the last commit index that was sent to the follower without delay
  };
  Duration gather(const raft::AppendRequest& append, Follower& follower, Instant now);
  bool may_wait(const raft::HeartbeatRequest& heartbeat, const raft::Progress& follower,
                Instant now);

  WaitScales waits_;
  Instant busy_until_;
  Instant reading_until_;
  std::uint64_t writers_ = 0;  // estimated as the peak of uncommitted entries within kBusyTime
  Instant writers_until_;
  std::map<NodeId, Follower> followers_;
};

}  // namespace vesper::node
