// The settings of one Raft object. Include this header instead of raft.h unless you call Raft.
#pragma once

#include "core/base/limits.h"
#include "core/base/random.h"
#include "core/base/waits.h"
#include "core/raft/configuration.h"

namespace vesper::raft {

class Raft;

// All times are measured by the node's own clock.
struct RaftConfig {
  NodeId id;
  // The members at the snapshot's last entry, or before the first entry of the log.
  Configuration configuration;

  // A follower campaigns if it hears no leader for a random time in [min, max). The range widens
  // while terms pass without a leader (Raft::reset_election_deadline).
  // Requires: heartbeat_interval < election_timeout_min < election_timeout_max.
  Duration election_timeout_min = Duration::milliseconds(300);
  Duration election_timeout_max = Duration::milliseconds(600);
  Duration heartbeat_interval = Duration::milliseconds(50);

  // The leader answers reads by its lease, without a round of heartbeats. Safe only if no node's
  // clock runs faster or slower than real time by more than lease_drift_ppm (parts per million),
  // and if all nodes have the same setting (lease.cc).
  // Requires: lease_drift_ppm < 1'000'000.
  bool lease_reads = false;
  std::int64_t lease_drift_ppm = 10'000;

  std::size_t append_entries_max = limits::kAppendEntries;
  std::size_t append_bytes_max = limits::kAppendBytes;
  std::size_t inflight_appends_max = limits::kInflightAppends;
  std::size_t uncommitted_bytes_max = limits::kUncommittedBytes;
  std::size_t waiting_reads_max = limits::kWaitingReads;
  std::size_t barred_messages_max = limits::kBarredMessages;

  // For the election timeouts and the first read batch. Use a new seed for every start of the node.
  Random random{0};

  // For all parts of the node, whose waits mostly derive from the timeouts above.
  WaitScales waits = {};
};

}  // namespace vesper::raft
