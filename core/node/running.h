// A running node: Raft, its log, the state machine, and the turn that connects them. Tasks with
// their own state have their own classes: Writes, Reads, KeepAlives and Watches (for clients),
// AutoCompactor and LeaseTimers (what a leader proposes by itself), Membership, DiskHealth (a full
// or hanging disk), StateCheck (whether the state is correct), Freshness (whether it may be shown),
// HeldMessages (messages that wait for the disk) and Pacing (messages that wait for more). None of
// them knows Running: see ports.h.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/node/auto_compactor.h"
#include "core/node/consistency.h"
#include "core/node/disk_health.h"
#include "core/node/keep_alives.h"
#include "core/node/lease_timers.h"
#include "core/node/membership.h"
#include "core/node/memory_budget.h"
#include "core/node/pacing.h"
#include "core/node/reads.h"
#include "core/node/stored_state.h"
#include "core/node/version_poll.h"
#include "core/node/waiters.h"
#include "core/node/watches.h"
#include "core/node/writes.h"
#include "core/snapshot/intake.h"

namespace vesper::node {

// Measures how long a leader's proposals wait to be committed, so that an overloaded leader can
// refuse new ones. Otherwise it would queue them for longer than the request timeout: it would
// commit all of them and answer none in time, and the clients' retries would keep the queue full.
class Backlog {
 public:
  void add(Index proposal, Instant now) {
    if (waiting_.empty() || waiting_.back().since != now) waiting_.push_back({.since = now});
    waiting_.back().last = proposal;
  }
  // How long the oldest uncommitted proposal of this term has waited.
  Duration wait(Term term, Index commit, Instant now) {
    // Proposals of an earlier term may no longer be in the log.
    if (term != term_) waiting_.clear();
    term_ = term;
    while (!waiting_.empty() && waiting_.front().last <= commit) waiting_.pop_front();
    return waiting_.empty() ? Duration() : now - waiting_.front().since;
  }

 private:
  // All proposals that were made at the same time.
  struct Waiting {
    Instant since;
    Index last;
  };
  Term term_;
  std::deque<Waiting> waiting_;  // ordered by index, and so by time
};

// Messages that may be sent only after a write is durable (Ready::send_after_durable).
class HeldMessages {
 public:
  // Messages held from now on wait for this write.
  void on_write(WriteId write) { last_write_ = write; }
  void on_durable(WriteId write) { durable_ = write; }

  // A leader that repeats its requests while this node's disk hangs gets one reply, not a queue.
  void hold(raft::Message message) {
    if (!held_.empty() && held_.back().write == last_write_ &&
        held_.back().message.to == message.to && held_.back().message.term == message.term) {
      auto* before = std::get_if<raft::AppendReply>(&held_.back().message.body);
      const auto* reply = std::get_if<raft::AppendReply>(&message.body);
      if (before != nullptr && reply != nullptr && before->accepted && reply->accepted) {
        before->match = std::max(before->match, reply->match);
        return;
      }
    }
    held_.push_back({last_write_, std::move(message)});
  }

  // Whether a message may be sent now.
  bool has_due() const { return !held_.empty() && held_.front().write <= durable_; }
  // Requires: has_due().
  raft::Message take() {
    raft::Message message = std::move(held_.front().message);
    held_.pop_front();
    return message;
  }

 private:
  struct Held {
    WriteId write;
    raft::Message message;
  };
  WriteId last_write_;
  WriteId durable_;
  std::deque<Held> held_;  // oldest first
};

class Node;
struct NodeConfig;

class Running final : private Proposer, private FrameSink {
 public:
  // Continues from what the data directory holds.
  Running(Node& node, const NodeConfig& config, const Clock& clock, StoredState stored);
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;

  // Reports what was found. Requires: called once, before all else.
  void begin(std::vector<std::string> notes, bool is_doubt_new);
  void on_frame(Frame& frame);
  ClusterId frame_cluster() const { return members_.frame_cluster(); }
  // Tells this node in the next turn that the cluster is formed.
  void tell_formed(NodeId to) { members_.tell_formed(to); }
  void on_request(RequestId id, const Request& request);
  void on_disk_done(storage::DiskDone done);
  void run_turn(Instant now);
  // Checks memory and compares the nodes' states. Call it after a turn.
  void check_state(Instant now) { state_check_.run_turn(now); }
  // The node has stopped: answers all requests.
  void end_calls() {
    expire_calls(Instant::never());
    watches_.reject_polls();
    members_.end_requests();
  }
  Instant next_deadline() const;

  void look(NodeView& view) const;
  MemoryUse memory() const;
  NodeCounts counts() const { return {watches_.counts(), writes_.failed()}; }
  const raft::Raft& raft() const { return raft_; }
  const kv::StateMachine& machine() const { return machine_; }
  ClusterVersion format() const { return format_; }
  Result<raft::Log> read_whole_log() const;
  // Entries in memory, and on their way to and from the disk.
  std::uint64_t log_memory() const;
  // Pieces of snapshots, and a store that is being loaded or freed.
  std::uint64_t snapshot_memory() const { return snapshots_.memory() + intake_.memory(); }

 private:
  std::optional<Answer> propose(ByteView command, Instant now) override;
  // For keep-alives, which a leader also sends to itself.
  void send_frame(NodeId to, FrameBody body) override;

  // running_requests.cc: the requests
  // Whether this node is the leader and has a place for the request. If not, answers the request.
  bool may_serve(RequestId id);
  bool has_place(RequestId id);
  void take(RequestId id, const Get& get);
  void take(RequestId id, const Put& put);
  void take(RequestId id, const Call& call);
  void take(RequestId id, const Cancel& cancel);
  void take(RequestId id, const DelayLongReads& request);
  void take(RequestId id, const ReportFragmentation& report);
  void take(RequestId id, const PrepareStop& request);
  void take(RequestId id, const OpenStream& request);
  void take(RequestId id, const Register& request);
  void take(RequestId id, const MoveLeader& request);
  void take(RequestId id, const MakeSnapshot& request);
  void take(RequestId id, const ReadSnapshot& request);
  void take(RequestId id, const ListMembers& request) { members_.take(id, request); }
  void take(RequestId id, const AddMember& request) { change_members(id, request); }
  void take(RequestId id, const MoveMember& request) { change_members(id, request); }
  void take(RequestId id, const ChangeMembers& request) { change_members(id, request); }
  void take(RequestId id, const KeepAlive& request) { keep_alives_.add(id, request); }
  void take(RequestId id, const auto& for_stream) { watches_.take(id, for_stream); }
  void change_members(RequestId id, const auto& request) {
    if (may_serve(id)) members_.take(id, request);
  }
  std::optional<Answer> append(ByteView command, Instant now);
  void follow_transfer();
  void serve_snapshots();

  // running_version.cc: the cluster version
  void take(RequestId id, const RaiseVersion& request);
  void follow_version(Instant now);
  void run_version_poll(Instant now);
  std::optional<Answer> append_raise(Instant now);
  void raise_format(ClusterVersion to);
  void raise_format_for(const std::vector<raft::Entry>& entries);
  void answer_raise();

  // running.cc: the turn
  void carry_out(Instant now);
  void send(const NodeView& view, const raft::Message& message, Instant now);
  void send_held(Instant now);
  void flush_log(Instant now);
  void evict_entries(Instant now);
  // How much more Raft may hand out as committed.
  std::size_t room_to_apply() const {
    return limits::kUnappliedBytes - std::min(limits::kUnappliedBytes, unapplied_memory_);
  }
  // The next entry waits for the disk, whose completion causes a turn.
  bool waits_for_snapshot() const {
    return intake_.is_reloading() || snapshots_.is_behind(2 * wal_.options().cache_bytes);
  }
  bool waits_for_disk() const {
    return waits_for_snapshot() || !freshness_.may_apply(applied_.next());
  }
  void apply_committed();
  bool apply(const raft::Entry& entry, kv::Work& work);
  void on_applied(const raft::Entry& entry, kv::Verdict verdict);
  void work_on_store(Instant now);
  void expire_calls(Instant now);
  kv::Revision oldest_revision() const {
    return std::min(reads_.oldest_revision(), watches_.oldest_revision());
  }
  void look_at_machine(NodeView& view) const;
  void report_role();
  void take_chunk(const raft::ChunkReceived& chunk);
  void keep_snapshots(Instant now);
  void reload(const raft::SnapshotId& id);
  void restore();
  void follow_doubt();
  void begin_doubt();
  void stop_contradicted();

  // What the observer was last told: only changes are reported.
  struct Reported {
    Role role = Role::kFollower;
    Term term;
    std::optional<NodeId> leader;
    bool operator==(const Reported&) const = default;
  };
  // Counted since start-up, for the view.
  struct Counts {
    std::uint64_t torn_tails = 0;  // cut at start-up
    std::uint64_t restored = 0;    // snapshots installed
  };

  Node& node_;
  Answers& answers_;
  Snapshots snapshots_;
  SnapshotIntake intake_;
  kv::StateMachine machine_;
  Index applied_;
  std::deque<raft::Entry> unapplied_;  // committed; the first may be in progress
  std::size_t unapplied_memory_ = 0;
  Instant next_slice_ = Instant::never();  // of work on the store
  storage::Wal wal_;
  storage::WalReader reader_;
  bool is_end_unmarked_;                 // RecoveredLog::unmarked_after
  std::optional<storage::Doubt> doubt_;  // set until the lost entries are restored
  raft::Raft raft_;
  raft::Ready ready_;
  HeldMessages held_;
  Pacing pacing_;
  Backlog backlog_;
  ReadIndex read_index_{raft_};
  Waiters waiters_{answers_};
  Freshness freshness_;
  Membership members_;
  DiskHealth disk_health_;
  StateCheck state_check_;
  MemoryBudget budget_;
  Writes writes_;
  Reads reads_;
  AutoCompactor compactor_;
  KeepAlives keep_alives_;
  LeaseTimers lease_timers_;
  Watches watches_;
  // Of the data directory, or on its way there: the log stores it before any later entry.
  ClusterVersion format_ = wal_.format_version();
  ClusterVersion raise_to_;  // of the last request
  std::optional<VersionPoll> version_poll_;
  std::map<NodeId, std::uint64_t> version_requests_;  // polls to answer in the next turn
  Term raise_term_;                    // the last in which this node appended a raise
  std::optional<Error> fatal_;         // this turn is the last
  std::uint64_t observed_ticket_ = 0;  // the last log batch reported to the observer
  Reported reported_;
  Index reported_snapshot_;
  Counts counts_;
  std::vector<std::byte> scratch_;
};

}  // namespace vesper::node
