// Measures how long a leader takes for its work, whatever delays it: links, disks or processors.
//
// It takes one sample after another. A sample ends when the entries that the log had at its start
// can be applied, and a quorum has answered the next heartbeat. Time with slow samples adds to the
// leader's strain, and time with quick ones takes from it. So one hiccup means nothing, and a link
// that works now and then does not hide its fault. Whether another voter would do better is not
// decided here (succession.h).
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "core/base/features.h"
#include "core/node/api/policy.h"
#include "core/node/log/freshness.h"

namespace vesper::node {

// So many bytes to each peer in so much time.
struct Workload {
  Duration time;
  std::uint64_t bytes = 0;
  std::uint32_t round_trips = 1;  // that any leader would need, because its window is limited
};

class Pace {
 public:
  struct Inputs {
    const raft::Raft& raft;
    std::function<Features()> features;
    const Freshness& freshness;
  };
  explicit Pace(const Inputs& inputs);

  // Entries or a part of a snapshot.
  void on_sent(const raft::Message& message, std::size_t bytes);
  // Writes that were forwarded to it.
  void on_traffic(std::size_t bytes) { sample_.bytes += bytes; }
  // Both count since the start. The second is in units of kv::Work.
  void on_served(std::uint64_t answers, std::uint64_t work);
  // Work that waits in a follower's link, where no sample sees it.
  void on_complaint(Workload workload, Instant now);
  // This node has replaced a slow leader. If it is slow too, that has not helped, so it is far more
  // patient until it has been quick for a while.
  void begin_probation();
  void run_turn(Instant now);

  // How long a mild fault must last.
  Duration patience() const;
  bool is_relaxed() const { return strain_ == Duration(); }
  // Set while this node leads, is slow, and has been so for too long.
  std::optional<Workload> symptom() const;
  // Whether the last sample was slow although the links were as good as empty.
  bool is_slow_without_load() const { return is_slow_without_load_; }
  bool is_severe(Workload workload) const { return workload.time >= election_; }
  void verify() const;

 private:
  struct Sample {
    Term term;
    Index last;
    Round round;
    Duration age;
    bool began_idle = false;
    std::uint64_t bytes = 0;        // to all peers: in flight at its start, or sent since
    std::uint64_t turn_effort = 0;  // of its busiest turn
    Index commit;
    std::uint32_t commits = 0;  // how often that has risen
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
  bool is_slow_without_load_ = false;
  Workload complaint_;
  Instant complaint_ends_;
  Workload worst_;  // of these three
  Duration strain_;
  Duration probation_;                                 // the quick time that is left of it
  std::map<NodeId, std::pair<Index, Index>> sent_to_;  // in this sample: (first, second]
  std::uint64_t effort_ = 0;
};

}  // namespace vesper::node
