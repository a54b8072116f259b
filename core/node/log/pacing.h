// Decides which messages of a busy leader may wait for later ones. A follower pays for each wake-up
// and each sync, however few entries it gets, so fewer and larger deliveries leave time for more
// writes. To Raft this is a slower network, and safety does not depend on it. Replication owns it.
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
  // Clients that were just answered write again soon. So a batch waits until this share of the
  // recent writers is in it. It waits no longer than its follower took to acknowledge an earlier
  // batch, and no longer than kWhileGathering.
  static constexpr std::uint64_t kGatheredPercent = 90;
  static constexpr FixedWait kWhileGathering{WaitKind::kBatching, Duration::milliseconds(2)};
  // The delay for a follower that commits do not need, because a quorum is ahead of it. If a member
  // of the quorum slows down, this follower overtakes it, and the two change places.
  static constexpr FixedWait kWhileSpare{WaitKind::kBatching, Duration::milliseconds(20)};
  // Reads need rounds of heartbeats, but only from a majority. For this time after a round for
  // kBusyReads reads, the other followers get their rounds together. Fewer readers are served
  // sooner if the fastest of all followers may answer.
  static constexpr FixedWait kBetweenRounds{WaitKind::kBatching, Duration::milliseconds(10)};
  static constexpr std::size_t kBusyReads = 3;

  Pacing() = default;
  explicit Pacing(const WaitScales& waits) : waits_(waits) {}

  struct Leadership {
    const raft::Configuration& configuration;
    const std::vector<raft::Progress>& progress;  // in the order of the configuration
    std::uint64_t uncommitted = 0;
    std::size_t reads = 0;  // that wait for a round
  };

  // How long this message may wait in the outbox.
  Duration delay(const raft::Message& message, const raft::Raft& raft, Instant now);
  void end_turn(const raft::Raft& raft, Instant now);
  // The work of `delay` and `end_turn` above, given a leader's state instead of Raft.
  Duration delay(const raft::Message& message, const Leadership& leader, Instant now);
  void watch(const raft::Progress& follower, Instant now);
  void verify() const;

 private:
  // Entries that leave together.
  struct Batch {
    Index after;
    Instant leaves_at;
  };
  struct Follower {
    Batch newest;
    std::optional<Batch> timed;  // not acknowledged yet
    Duration took;
    Index told;  // the last commit index that it got at once
  };
  Duration gather(const raft::AppendRequest& append, Follower& follower, Instant now);
  bool may_wait(const raft::HeartbeatRequest& heartbeat, const raft::Progress& follower,
                Instant now);

  WaitScales waits_;
  Instant busy_until_;
  Instant reading_until_;
  std::uint64_t writers_ = 0;  // the most uncommitted entries, within kBusyTime
  Instant writers_until_;
  std::map<NodeId, Follower> followers_;
};

}  // namespace vesper::node
