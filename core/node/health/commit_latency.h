// Detects a slow leader by measuring its commit latency. The cause may be a link, a disk or a
// processor.
//
// The leader takes one sample after another. A sample ends when the entries that the log had at the
// sample's start can be applied, and a quorum has answered the next heartbeat. The leader's **slow
// time** grows while samples are slow, and shrinks while they are fast. A slow sample counts from
// its start. So a single delay has no effect, and a link that works now and then does not hide its
// fault. Succession (succession.h) decides whether another voter would do better.
#pragma once

#include <map>
#include <optional>

#include "core/node/api/policy.h"
#include "core/node/log/freshness.h"

namespace vesper::node {

// Work and its duration: sending `bytes` to each peer takes `time`.
struct Workload {
  Duration time;
  std::uint64_t bytes = 0;
  // The round trips that any leader would need for this work, because the appends in flight are
  // limited.
  std::uint32_t round_trips = 1;
};

class CommitLatency {
 public:
  struct Inputs {
    const raft::Raft& raft;
    const Freshness& freshness;
  };
  explicit CommitLatency(const Inputs& inputs);

  // Counts a message with entries or a part of a snapshot.
  void on_sent(const raft::Message& message, std::size_t bytes);
  // Counts the bytes of a write that was forwarded to this leader.
  void on_traffic(std::size_t bytes) { sample_.bytes += bytes; }
  // Both arguments are totals since the node started. `work` is in units of kv::Work.
  void on_served(std::uint64_t answers, std::uint64_t work);
  // Reports a delay that the samples cannot see: writes wait in a follower's link to this leader,
  // or for room in this node's WAL.
  void on_complaint(Workload workload, Instant now);
  // Call it when this node has replaced a slow leader. If this node is slow too, the transfer has
  // not helped, so patience() is much longer until commits have been fast for a while.
  void begin_probation();
  void run_turn(Instant now);

  // How much slow time must accumulate before symptom() reports it.
  Duration patience() const;
  bool has_no_slow_time() const { return slow_time_ == Duration(); }
  // Returns the slowest recent measurement, if this leader is slow and has run out of patience().
  std::optional<Workload> symptom() const;
  bool is_severe(Workload workload) const { return workload.time >= election_; }
  void verify() const;

 private:
  struct Sample {
    Term term;
    Index last;
    Round round;
    Duration age;
    // What the slow time gains if this sample turns out slow: its start has counted as fast.
    Duration credit;
    std::uint64_t bytes = 0;        // sent to all peers in the sample, or in flight at its start
    std::uint64_t turn_effort = 0;  // the work for clients in the busiest turn, converted to bytes
    Index commit;
    std::uint32_t commits = 0;  // how often `commit` has risen
  };
  void begin_sample();
  bool is_complete() const;
  Workload measured() const;
  bool is_slow(Workload workload) const;

  const Inputs in_;
  const Duration election_;
  Instant last_turn_;
  Sample sample_;
  Workload completed_;  // the last sample
  Workload complaint_;
  Instant complaint_ends_;
  Workload worst_;  // the slowest of the current sample, `completed_` and `complaint_`
  Duration slow_time_;
  Duration probation_;  // the time with fast commits that is still needed to end the probation
  // The entries sent to each peer during this sample, as the index range (first, second].
  std::map<NodeId, std::pair<Index, Index>> sent_to_;
  std::uint64_t effort_ = 0;
};

}  // namespace vesper::node
