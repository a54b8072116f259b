// The half of a running node that serves the store's clients; Replication is the other half. It
// applies committed entries, and owns the reads, writes, watches and leases. It splits long work
// into short slices, one per turn, so that no request delays a heartbeat.
#pragma once

#include "core/node/driver/auto_compactor.h"
#include "core/node/driver/backups.h"
#include "core/node/driver/forwards.h"
#include "core/node/driver/keep_alives.h"
#include "core/node/driver/lease_timers.h"
#include "core/node/driver/reads.h"
#include "core/node/driver/watches.h"
#include "core/node/driver/writes.h"
#include "core/node/replication.h"

namespace vesper::node {

class StoreDriver final : private Proposer, private FrameSink {
 public:
  StoreDriver(Context& context, AppliedState& state, Replication& replication);
  StoreDriver(const StoreDriver&) = delete;
  StoreDriver& operator=(const StoreDriver&) = delete;

  // --- Inputs. The class Running has already admitted the requests ---

  // Returns false, and does nothing, if the frame is not about the store.
  bool on_frame(NodeId from, FrameBody& body);
  void on_pressure(MemoryPressure pressure);
  void take(RequestId id, const Get& get);
  void take(RequestId id, const Put& put);
  void take(RequestId id, const Call& call);
  void take(RequestId id, const Cancel& cancel);
  void take(RequestId id, const Register& request);
  void take(RequestId id, const MakeSnapshot& request);
  void take(RequestId id, const ReadSnapshot& request);
  void take(RequestId id, const OpenBackup& request);
  void take(RequestId id, const ReadBackup& request) { backups_.take(id, request); }
  void take(RequestId id, const CloseBackup& request) { backups_.take(id, request); }
  void take(RequestId id, const OpenStream& request);
  void take(RequestId id, const KeepAlive& request) { keep_alives_.add(id, request); }
  void take(RequestId id, const auto& for_stream) { watches_.take(id, for_stream); }

  // --- The phases of a turn ---

  void decide(Instant now);
  // How many more bytes of committed entries this driver can take from Raft.
  std::size_t room_to_apply() const {
    return options_.unapplied_bytes_max - std::min(options_.unapplied_bytes_max, unapplied_memory_);
  }
  // Takes the committed entries and the read indexes of this turn's Ready, if there is one.
  void apply(raft::Ready* ready);
  void follow(Replication::StoreChange change);
  void serve(Instant now);
  Instant next_deadline() const;
  // Ends all waiting requests. Call it when the node has stopped.
  void end_requests();
  // Replaces the whole turn in a stranded node: one that has lost its files, and only serves
  // backups from memory. next_slice() tells when to call this function again.
  void serve_only_backups(Instant now);
  Instant next_slice() const { return next_slice_; }

  std::size_t waiting_requests() const { return writes_.size() + reads_.size(); }
  void verify() const;
  MemoryUse memory() const;
  std::optional<BackupOpened> offered_backup() const { return backups_.offered(); }
  kv::Revision compaction_horizon() const { return compactor_.horizon(); }
  NodeCounts counts() const {
    return {.watches = watches_.counts(),
            .failed_writes = writes_.failed(),
            .backlog = writes_.backlog(),
            .work = all_work()};
  }

 private:
  std::uint64_t all_work() const { return work_ + reads_.work() + watches_.work(); }
  std::optional<Answer> propose(Proposal proposal, Instant now) override;
  // Also delivers frames that are addressed to this node, because a leader sends keep-alives to
  // itself.
  void send_frame(NodeId to, FrameBody body) override;

  SnapshotPromised promise_snapshot(Index applied);
  BackupImage capture(BackupImage::Form form) const;

  void apply_slice();
  bool apply(const raft::Entry& entry, kv::Work& work);
  void expire(Instant now);
  // The next four functions each do one slice of work for `serve`, and return how soon they need
  // another turn.
  enum class Urgency : std::uint8_t { kNone, kLeisure, kAtOnce };
  Urgency sweep();
  Urgency serve_backups(Instant now);
  Urgency answer_clients(Instant now);
  Urgency free_history(Instant now);
  // Frees the compacted history that nobody reads. Returns whether work remains.
  bool free(kv::Work& work);

  Context& context_;
  const StoreOptions& options_ = context_.config().store;
  const Clock& clock_ = context_.environment().clock;
  Answers& answers_ = context_.answers();
  Replication& replication_;
  raft::Raft& raft_ = replication_.raft();
  kv::StateMachine& machine_;
  Index& applied_;
  std::deque<raft::Entry> unapplied_;  // committed entries; the first may be partly applied
  std::size_t unapplied_memory_ = 0;
  std::uint64_t work_ = 0;                 // the total kv::Work spent on applying
  Instant next_slice_ = Instant::never();  // when the next slice of work is due
  std::optional<Index> promised_;          // the index of a requested snapshot, until it is durable
  Backups backups_;
  MemoryBudget budget_;
  Writes writes_;
  Forwards forwards_;
  Reads reads_;
  AutoCompactor compactor_;
  KeepAlives keep_alives_;
  LeaseTimers lease_timers_;
  Watches watches_;
  std::vector<std::byte> scratch_;
};

}  // namespace vesper::node
