// The half of a running node that keeps the Raft log equal on all members: Raft, the WAL,
// snapshots, membership and the cluster version. Replication knows nothing of the store's clients.
// The class Running calls the phases of a turn, and the comments there explain the order of the
// phases.
#pragma once

#include "core/node/context.h"
#include "core/node/flow/admission.h"
#include "core/node/flow/disk_limits.h"
#include "core/node/health/health.h"
#include "core/node/health/role_reporter.h"
#include "core/node/log/consistency.h"
#include "core/node/log/freshness.h"
#include "core/node/log/held_messages.h"
#include "core/node/log/pacing.h"
#include "core/node/log/stored_state.h"
#include "core/node/members/membership.h"
#include "core/node/members/upgrade.h"
#include "core/node/old_copies/cold_start.h"
#include "core/node/old_copies/fork_alarm.h"
#include "core/node/old_copies/history_guard.h"
#include "core/storage/wal.h"

namespace vesper::node {

// The state machine and its applied index. StoreDriver advances this state entry by entry.
// Replication saves it, and replaces it with a leader's snapshot.
struct AppliedState {
  kv::StateMachine machine;
  Index applied;
};

class Replication {
 public:
  // Moves everything out of `stored`, except the state machine.
  Replication(Context& context, AppliedState& state, StoredState& stored);
  Replication(const Replication&) = delete;
  Replication& operator=(const Replication&) = delete;

  // Reports what recovery has found on the disk. Call it once, before any other function.
  void begin(std::vector<std::string> notes, bool is_doubt_new);

  // --- Inputs. The class Running has already admitted the requests ---

  // Returns true if the caller should process the frame. Otherwise this function has handled or
  // dropped it: for example a frame about membership, or from a node outside the cluster.
  bool admits(const Frame& frame);
  void on_frame(Frame& frame);
  void on_disk_done(storage::DiskDone done);
  void take(RequestId id, const PrepareStop& request);
  void take(RequestId id, const MoveLeader& request);
  void take(RequestId id, const RaiseVersion& request);
  void take(RequestId id, const ListMembers& request) { members_.take(id, request); }
  void take(RequestId id, const AddMember& request) { members_.take(id, request); }
  void take(RequestId id, const MoveMember& request) { members_.take(id, request); }
  void take(RequestId id, const ChangeMembers& request) { members_.take(id, request); }
  void take(RequestId id, const ReplaceMember& request) { members_.take(id, request); }

  // --- The phases of a turn ---

  void decide(Instant now);
  // Collects one Ready from Raft, with up to about `committed_bytes` of committed entries. Appends
  // the Ready's new entries to the WAL, and sends its messages. Returns null if Raft has no work.
  raft::Ready* replicate(Instant now, std::size_t committed_bytes);
  enum class StoreChange : std::uint8_t { kNone, kFreed, kReplaced };
  StoreChange transfer_snapshots(Instant now);
  void persist(Instant now);
  void conclude(Instant now);
  void check_state(Instant now) {
    if (!has_forked()) state_check_.run_turn(now);
  }
  // Whether this node has found that its leader has another history. The node then takes no inputs,
  // and `report_fork` replaces all phases, until that function stops the node.
  bool has_forked() const { return fork_alarm_.has_begun(); }
  void report_fork(Instant now);
  Instant next_deadline() const;
  // Ends all waiting requests. Call it when the node has stopped.
  void end_requests();

  // --- For the store's driver ---

  raft::Raft& raft() { return raft_; }
  Health& health() { return health_; }
  ReadIndex& read_index() { return read_index_; }
  const Freshness& freshness() const { return freshness_; }
  const StoreLimits& store_limits() const { return disk_limits_.of_store(); }
  Admission& admission() { return admission_; }
  // Whether applying the next entry must wait for a disk operation. The caller needs no timer,
  // because the operation's completion causes a turn.
  bool waits_for_disk() const {
    return waits_for_snapshot() || !freshness_.may_apply(state_.applied.next());
  }
  // Whether the store is freed, to make room for loading the leader's snapshot.
  bool is_reloading() const { return intake_.is_reloading(); }
  bool is_snapshot_postponed() const { return snapshots_.is_postponed(); }
  void read_snapshot(RequestId id, const ReadSnapshot& request);
  // The size of all applied entries.
  std::uint64_t log_bytes() const { return snapshots_.log_bytes(); }
  void on_lack_of_memory() { disk_health_.on_lack_of_room(); }
  void want_snapshot(Index at_least) { snapshots_.want(at_least, SnapshotCause::kRequested); }
  void on_applied(const raft::Entry& entry, kv::Verdict verdict);
  void stop_after_turn(Error error) { fatal_ = std::move(error); }

  // --- For Node and Running ---

  const raft::Raft& raft() const { return raft_; }
  ClusterId frame_cluster() const { return members_.frame_cluster(); }
  ReplacementReport replacements() const { return members_.replacements(); }
  std::vector<NodeId> foreign_callers() const { return members_.foreign_callers(); }
  // Tells the node `to` in the next turn that the cluster is formed.
  void tell_formed(NodeId to) { members_.tell_formed(to); }
  ClusterVersion format() const { return upgrade_.format(); }
  std::size_t waiting_requests() const { return waiters_.size(); }
  void look(NodeView& view) const;
  void add_memory(MemoryUse& use) const;
  DiskUse disk_use() const;
  Result<raft::Log> read_whole_log() const;
  void verify() const;

 private:
  void send(const NodeView& view, const raft::Message& message, Instant now);
  void send_held(Instant now);
  void flush_log(Instant now);
  void evict_entries(Instant now);
  void follow_transfer();
  void look_at_machine(NodeView& view) const;
  bool waits_for_snapshot() const {
    return intake_.is_reloading() || snapshots_.is_behind(2 * wal_.options().cache_bytes);
  }
  void keep_snapshots(Instant now);
  void take_chunk(const raft::ChunkReceived& chunk);
  StoreChange reload(const raft::SnapshotId& id);
  StoreChange restore();
  void follow_doubt();
  void begin_doubt();
  void on_raft_message(Frame& frame);
  void step(raft::Message& message);
  void begin_fork(NodeId leader);

  // Counted since start-up, for the view.
  struct Counts {
    std::uint64_t torn_tails = 0;  // incomplete WAL writes that were truncated at start-up
    std::uint64_t restored = 0;    // snapshots installed
  };

  Context& context_;
  const NodeConfig& config_;
  AppliedState& state_;
  Snapshots snapshots_;
  SnapshotIntake intake_;
  bool keeps_snapshots_ = false;  // this turn has work on snapshots
  storage::Wal wal_;
  storage::WalReader reader_;
  bool is_end_unmarked_;                 // see RecoveredLog::unmarked_after
  std::optional<storage::Doubt> doubt_;  // set until the lost entries are restored
  raft::Raft raft_;
  raft::Ready ready_;
  HeldMessages held_;
  Pacing pacing_{config_.raft.waits};
  ReadIndex read_index_{raft_};
  Waiters waiters_{context_.answers()};
  Freshness freshness_;
  Membership members_;
  DiskBudget disk_budget_;
  DiskLimits disk_limits_;
  DiskHealth disk_health_;
  Health health_;
  StateCheck state_check_;
  Admission admission_;
  Upgrade upgrade_;
  HistoryGuard guard_;
  ForkAlarm fork_alarm_;
  ColdStart cold_start_;
  std::optional<Error> fatal_;         // if set, the node stops at the end of this turn
  std::uint64_t observed_ticket_ = 0;  // the last log batch reported to the observer
  RoleReporter roles_{{raft_, context_.handover(), context_}};
  Index reported_snapshot_;
  Counts counts_;
  std::vector<std::byte> scratch_;
};

}  // namespace vesper::node
