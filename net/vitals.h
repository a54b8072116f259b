// How one node is doing: what it has counted since its start, for /metrics, and second by second
// for the last minutes, for /status. Runtime owns it; only the loop's thread calls it.
#pragma once

#include <deque>

#include "core/node/api/environment.h"
#include "core/raft/config.h"
#include "net/histogram.h"
#include "net/loop/event_loop.h"
#include "net/peer_vitals.h"

namespace vesper::net {

class Vitals {
 public:
  static constexpr std::size_t kSeconds = 180;
  // In one second, or in several.
  struct Period {
    Histogram::Counts requests;
    Histogram::Counts syncs;
    std::uint64_t leaders = 0;
    std::uint64_t refused_connections = 0;
  };

  static constexpr std::size_t kLeaderships = 16;
  // A term in which this node has known a leader.
  struct Leadership {
    Term term;
    NodeId leader;
    LoopTime known_since;
    std::optional<node::RoleChanged> end = {};  // the change by which this node lost that leader
  };

  void on_request(std::chrono::nanoseconds time) { requests_.add(time); }
  void on_role_changed(LoopTime now, const node::NodeView& view, const node::RoleChanged& change);
  void on_applied() { has_applied_ = true; }
  // `raft`: nullptr until the cluster is formed.
  void after_turn(LoopTime now, const raft::Raft* raft, const Histogram& syncs);

  // Of clients, without streams.
  const Histogram& requests() const { return requests_; }
  // From a turn in which this node, as the leader, appended entries until they were committed.
  const Histogram& commits() const { return commits_; }
  // The age of this leader's oldest uncommitted entry, at the last turn.
  std::chrono::milliseconds commit_wait() const;
  // For how long it has had entries to write, and none has become durable.
  std::chrono::milliseconds disk_wait() const;
  // Terms in which it has known a leader.
  std::uint64_t leaders() const { return leaders_; }
  // The last kLeaderships of these terms, oldest first.
  const std::deque<Leadership>& leaderships() const { return leaderships_; }
  // How many whole seconds it remembers.
  std::size_t seconds() const { return totals_.empty() ? 0 : totals_.size() - 1; }
  // So many seconds, which ended `ago` seconds ago. Requires: length + ago <= seconds().
  Period period(std::size_t length, std::size_t ago = 0) const;

  // Rounds that applied entries and took more than 100 ms, which is etcd's limit for one entry.
  std::uint64_t slow_applies() const { return slow_applies_; }

  const std::chrono::system_clock::time_point started = std::chrono::system_clock::now();
  std::uint64_t bytes_sent = 0;  // to other nodes
  std::uint64_t bytes_received = 0;
  PeerVitals peers;
  std::uint64_t grpc_bytes_sent = 0;
  std::uint64_t grpc_bytes_received = 0;
  std::uint64_t refused_connections = 0;
  std::uint64_t audit_lines_dropped = 0;
  // The HELP texts in net/api/monitor/metrics.cc define these.
  std::uint64_t health_successes = 0;
  std::uint64_t health_failures = 0;
  std::uint64_t timed_out_reads = 0;
  std::uint64_t failed_read_indexes = 0;
  std::uint64_t watch_events = 0;
  std::uint64_t pending_watch_events = 0;
  std::uint64_t leases_granted = 0;
  std::uint64_t leases_renewed = 0;
  std::uint64_t leases_revoked = 0;
  std::uint64_t leases_expired = 0;

  // Set by net/api/backup/backup_schedule.h.
  struct LastBackup {
    std::int64_t time = 0;               // in seconds since 1970; 0: no backup was reported
    std::uint32_t interval_seconds = 0;  // 0: no further backup is expected
  };
  LastBackup last_backup;

 private:
  void time_commits(LoopTime now, const raft::Raft& raft);

  Histogram requests_;
  Histogram commits_;
  std::deque<std::pair<Index, LoopTime>> uncommitted_;  // the last entry of each turn
  std::uint64_t leaders_ = 0;
  LoopTime turn_at_;
  Index durable_;
  LoopTime disk_moved_at_;
  bool was_writing_ = false;
  std::deque<Leadership> leaderships_;
  bool has_applied_ = false;  // in this turn
  std::uint64_t slow_applies_ = 0;
  std::deque<Period> totals_;  // from the start to the end of each second
  LoopTime second_ends_;
};

}  // namespace vesper::net
