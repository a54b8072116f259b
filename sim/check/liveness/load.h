// Checks that a cluster keeps working under any load, also on slow links, disks or processors:
//   load-lease     a lease whose renewals are at most half its time to live apart does not expire,
//                  and a renewal is answered before the client has to give the lease up
//   catch-up       a lagging member catches up at no less than half of the possible speed, and
//                  needs at most one snapshot to do so
// These invariants apply only while nothing but load can explain a failure: there was no recent
// fault, no message is lost, and the machines can carry the heartbeats (capacity.h).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "sim/check/liveness/capacity.h"
#include "sim/check/liveness/deadlines.h"
#include "sim/check/violation.h"
#include "sim/world/marks.h"

namespace vesper::sim {

class World;

class LoadChecker final : public Checker {
 public:
  // `config` must outlive this object.
  explicit LoadChecker(const WorldConfig& config, const Deadlines& deadlines = {})
      : config_(config),
        checks_leases_(deadlines.has(Deadline::kLoadLease)),
        checks_catch_up_(deadlines.has(Deadline::kCatchUp)) {}

  bool is_in_force(Instant at) const {
    return at < next_look_ + config_.node.raft.election_timeout_min && is_settled(at);
  }
  // Call it after each event. `undisturbed_since` is the time since which a quorum has worked
  // without a fault.
  void observe(const World& world, Instant undisturbed_since);
  // The history begins after the entry `last`.
  void begin_with(Index last) { first_ = last; }
  // Forgets the leader until the next observe().
  void suspend(Instant at) {
    excuse(at);
    leadership_.reset();
  }
  const Marks& marks() const { return marks_; }

  void on_fault(Instant at, const Fault& /*fault*/) override { excuse(at); }
  void on_stopped(Instant at, NodeId /*node*/, const Error& /*reason*/) override { excuse(at); }
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_busy(Instant /*at*/, NodeId node, Duration lasts) override {
    busy_[node] = busy_[node] + lasts;
  }

 private:
  struct Leadership {
    NodeId leader;
    Term term;
    bool operator==(const Leadership&) const = default;
  };
  // A lease that must not expire: one renewal was answered, and all later ones were sent in time.
  struct Kept {
    Duration gap_max;
    Instant renewed_at;
    RequestId renewal;
    Instant answered_at;
  };
  struct Renewal {
    kv::LeaseId lease = 0;
    Instant at;
  };
  // The reference for `catch-up`: a hypothetical transfer, at half of the possible speed, of the
  // entries that a member lacks and of the entries that are committed meanwhile. If clients write
  // faster than that, the transfer never ends. If the transfer ends, the real member must reach the
  // transfer's last entry soon afterwards.
  struct Race {
    Instant began;
    Index from;
    Duration ahead;  // extra time for a snapshot, and for the link's queue
    Duration busy;   // the CPU time that the leader and the member had used at `began`
    bool needs_snapshot = false;
    Index goal;  // the entry at which the hypothetical transfer has ended
    Instant due = Instant::never();
  };

  // The last chunk of a snapshot that a member has received.
  struct Piece {
    Index snapshot;
    Index newest;  // the leader's newest snapshot at that time
  };

  // Begins all checks anew, because something other than load has happened.
  void excuse(Instant at);
  bool is_settled(Instant at) const;
  void watch_leader(const World& world);
  Index last_applied() const { return first_.plus(bytes_up_to_.size() - 1); }
  // The entries after `from` up to `to`, as far as any node has applied them.
  LogAmount between(Index from, Index to) const;
  Race begin_race(const World& world, NodeId member);
  void watch_member(const World& world, NodeId member);

  const WorldConfig& config_;
  const bool checks_leases_;
  const bool checks_catch_up_;
  Marks marks_;
  Instant next_look_;
  Instant excused_at_;
  std::optional<Leadership> leadership_;
  Index newest_snapshot_;                  // the leader's newest snapshot, as last observed
  std::uint64_t snapshot_bytes_ = 0;       // the size of the leader's snapshot
  std::uint64_t waits_ = 0;                // queued frames plus late turns, as last observed
  std::map<RequestId, Renewal> renewals_;  // renewals that are not answered yet
  std::map<kv::LeaseId, Kept> kept_;
  Index first_;
  std::vector<std::uint64_t> bytes_up_to_{0};  // the total payload up to each entry from `first_`
  std::map<NodeId, Duration> busy_;
  std::map<NodeId, Race> races_;
  std::map<NodeId, Piece> pieces_;
};

}  // namespace vesper::sim
