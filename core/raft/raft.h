// The Raft protocol: values in, values out. This class owns the log, the term, the vote and the
// role. It uses no clock, network or disk, does nothing by itself and makes no callbacks. Node
// passes inputs to it and carries out what collect returns (ready.h has that contract). Each file
// implements one concern; the private part of the class is in their order. Durability, AskedReads,
// ReadResults and SnapshotTransfer own their state. followers.h answers questions about a leader's
// followers.
#pragma once

#include <optional>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "core/raft/config.h"
#include "core/raft/durability.h"
#include "core/raft/followers.h"
#include "core/raft/quorum.h"
#include "core/raft/reads.h"
#include "core/raft/role.h"
#include "core/raft/role_change.h"
#include "core/raft/snapshot_transfer.h"

namespace vesper::raft {

// The state of a node whose disk lost part of its log (doubt.cc).
struct Doubt {
  Term term;                    // the node acknowledged the lost part in this term or earlier
  bool may_lack_votes = false;  // the disk may also have lost votes, of this term or later
};

class Raft {
 public:
  // Starts as a follower without a leader (paper section 5.2). `hard_state` and `log` were read
  // from the disk and are durable. `snapshot` is what the state machine holds: it covers everything
  // up to the log's base, and the log contains its last position. `safe`: the disk may still lose
  // the hard state and the entries after this one, until WriteId(1) is persisted. Requires: the
  // relations that RaftConfig states.
  Raft(RaftConfig config, HardState hard_state, Log log, Instant now,
       const SnapshotId& snapshot = {}, std::optional<Doubt> doubt = std::nullopt,
       std::optional<Index> safe = std::nullopt);

  // --- Inputs. They change state; only collect returns effects. ---

  // The node starts, and its disk says that the entries up to `commit` are committed.
  void resume(Index commit);
  // Handles the deadlines that have passed by `now`.
  void tick(Instant now);
  // Handles a message from a peer. Requires: the codec accepted it. A message for another node is
  // ignored. The sender need not be a member: "a server accepts AppendEntries requests from a
  // leader that is not part of the server's latest configuration", and the same is true for votes
  // (dissertation section 4.1).
  void step(Instant now, const Message& message);
  // Appends a command to the leader's log.
  // Errors: kUnavailable (not the leader, or handing over), kLimit (too many uncommitted bytes, or
  // the payload is too long).
  Result<LogPosition> propose(ByteView payload);
  // Starts a linearizable read. `request` is returned in Ready::reads, or in Ready::lost_reads if
  // leadership is lost. Errors: kUnavailable (not the leader), kLimit (too many reads wait).
  Status read_index(RequestId request);
  // The same on a follower, which asks its leader for the read index. Errors: kUnavailable (it has
  // no leader, or is the leader), kLimit (too many reads wait).
  Status ask_read_index(Instant now, RequestId request);
  // A client of this member waits for the entry: the member learns at once when it is committed,
  // not with the next heartbeat. Requires: this node is the leader.
  void tell_commit(NodeId member, Index awaited);
  // Grants the read at once if this leader holds a lease. Requires: `now` was read after the
  // request arrived. False: use read_index.
  bool read_by_lease(Instant now, RequestId request);
  // Starts a leadership transfer to `target`, or to the most caught-up voter that was heard
  // recently. Proposals are refused until the target leads, but at most for one minimum election
  // timeout. Errors: kUnavailable (not the leader, a transfer is in progress, no node can take
  // over), kInvalid (`target` is not a voter, or is this node).
  Status transfer(Instant now, std::optional<NodeId> target);
  // For a leader that cannot complete a transfer. It steps down, tells `successor` to campaign with
  // the log that it has, and does not campaign itself for a while. Requires: this node is the
  // leader.
  void resign(NodeId successor);
  // Whether a membership change may begin: one at a time, and only after an entry of this leader's
  // term is committed. Errors: kUnavailable.
  Status may_change_members() const;
  // Appends `next`, which is in force at once. The change is complete when a configuration that is
  // not joint is committed at or after the returned position. `absent` is a member that is about to
  // be unreachable, so that its earlier replies count for no later change. Requires: `next` may
  // follow configuration(); `absent` and each incoming voter are members already. Errors: those of
  // may_change_members, and for a joint configuration those of may_switch_to (followers.h).
  Result<LogPosition> propose_configuration(Instant now, Configuration next,
                                            std::optional<NodeId> absent = std::nullopt);
  // The payload of the no-op with which this node begins its next term as leader. Raft does not
  // read the payload.
  void set_noop_payload(std::vector<std::byte> payload) { noop_payload_ = std::move(payload); }
  // The leader counts on entries up to `acknowledged`, which this log no longer has (doubt.cc).
  void notice_loss(Index acknowledged);
  // Sends a round of heartbeats now. Requires: this node is the leader.
  Round begin_heartbeat_round();
  // Every write up to `write` is on disk, whatever the current term. Advances the durable index,
  // except over entries truncated since; counts this node's own vote and match index; lowers the
  // hard-state barrier.
  void persisted(Instant now, WriteId write);

  // --- Snapshots. ---

  // `newest` is the newest durable snapshot. Removes the entries up to `to` from the log. Requires:
  // entries up to newest.last were handed out as committed and are durable; newest.last.index never
  // decreases and is at least `to`.
  void compact(const SnapshotId& newest, Index to);
  // Of the received pieces that wait for the one before them.
  std::uint64_t chunk_memory() const { return snapshots_.memory(); }
  // A piece that Ready::chunks_wanted asked for.
  void chunk_read(Instant now, const ChunkWanted& wanted, SharedBytes bytes);
  // A received piece is stored. The next one must begin at `next`.
  void chunk_stored(Instant now, const SnapshotId& snapshot, std::uint64_t next);
  // The received pieces cannot be used. The leader must send the snapshot from the start.
  void chunk_refused(const SnapshotId& snapshot) { snapshots_.drop(snapshot); }
  // The whole snapshot is durable. Requires: no input since the last collect.
  // True: the log now continues from the snapshot. The caller must load it into the state machine
  // before the next collect. False: this node already has newer committed state.
  bool restore(Instant now, const SnapshotId& snapshot, const Configuration& configuration);

  // --- Entries that are only on disk. ---

  // Lets durable entries leave memory, except about `cache_bytes` of the newest. Returns the
  // evicted entries that are needed now, to apply or to send. The caller reads each of them, with
  // any neighbours, and passes them to entries_read. Call it after collect.
  std::vector<LogPosition> evict(std::uint64_t cache_bytes);
  void entries_read(std::vector<Entry> run) { log_.load(std::move(run)); }

  // --- Output. ---

  // Clears `ready` and moves all pending work into it. False: there is nothing to do.
  // Ready::committed ends with the entry whose memory reaches `committed_bytes`.
  bool collect(Ready& ready, std::size_t committed_bytes = SIZE_MAX);
  // Whether committed entries remain that did not fit into the last Ready.
  bool has_more_committed() const {
    return handed_out_ < commit_ && log_.find(handed_out_.next()) != nullptr;
  }

  // --- Queries. ---

  // When tick must be called next. Never Instant::never(): every role has a timeout.
  Instant next_deadline() const;
  // The latest time that an input has given.
  Instant now() const { return now_; }
  const RoleState& role() const { return role_; }
  bool is_leader() const { return std::holds_alternative<Leader>(role_); }
  std::optional<NodeId> leader() const {
    if (is_leader()) return config_.id;
    if (const auto* follower = std::get_if<Follower>(&role_)) return follower->leader;
    return std::nullopt;
  }
  // Why the role, the term or the leader last changed.
  const RoleChange& role_change() const { return role_change_; }
  // The last change that ended this node's leadership, or made it forget its leader.
  const RoleChange& leader_loss() const { return leader_loss_; }
  // Set while this node is in doubt: only a leader of a later term than this can repair it.
  std::optional<Term> doubt() const { return doubt_ ? std::optional(doubt_->term) : std::nullopt; }
  // The last entry that this node acknowledged and its disk lost, as a leader has told it since
  // this node started; 0: none.
  Index forgotten() const { return forgotten_; }
  // An entry that is committed here, and a different one that the leader has at the same index. One
  // of the two nodes is faulty. The caller must stop this one.
  struct Contradiction {
    LogPosition committed;
    LogPosition offered;
    NodeId leader;
  };
  const std::optional<Contradiction>& contradiction() const { return contradiction_; }
  // Whether no other node can be leader at `now`, by this leader's clock. False without leases.
  bool holds_lease(Instant now) const;
  NodeId id() const { return config_.id; }
  Term term() const { return hard_state().term; }
  const HardState& hard_state() const { return durability_.hard_state(); }
  // Until the term and the vote are durable, Raft holds back the pieces of a snapshot too.
  bool is_hard_state_durable() const { return !barrier_is_up(); }
  Index commit() const { return commit_; }
  Index durable() const { return durability_.durable(); }
  const Log& log() const { return log_; }
  const RaftConfig& config() const { return config_; }
  // The time between a leader's regular rounds of heartbeats. It is the heartbeat interval, unless
  // the simulator stretches it in an idle cluster. All other timers keep the configured interval.
  Duration round_interval() const { return round_interval_; }
  // Also moves the next round, so next_deadline changes.
  void set_round_interval(Duration interval);
  // The configuration in force: the latest in the log, committed or not. Configurations::at finds
  // the one for an index.
  const Configuration& configuration() const { return configurations_.latest(); }
  const Configurations& configurations() const { return configurations_; }
  // Appends the state that determines what this node does next, except times and random draws, with
  // node ids replaced by `names`. Nodes with equal bytes behave the same. Requires: names[id]
  // exists for each member and is below names.size(); no reads, snapshots, transfers, membership
  // changes or doubt.
  void encode_state(std::span<const NodeId> names, std::vector<std::byte>& out) const;

  void verify() const;

 private:
  // raft.cc
  void adopt_term(const Message& message);
  RoleChange why_term_rises(const Message& message) const;
  RoleChange why_timed_out() const;
  void note_change(const RoleChange& why);
  void become_follower(const RoleChange& why);
  bool follow_leader(NodeId leader);
  void step_in_term(const Message& message);
  void answer_stale(const Message& message);
  bool barrier_is_up() const { return durability_.barrier_is_up(); }
  template <class Body>
  void send_now(NodeId to, Term term, Body body) {
    if (now_messages_.size() >= config_.barred_messages_max) make_room_behind_barrier();
    put_message(now_messages_, to, term, std::move(body));
  }
  template <class Body>
  void send_after_durable(NodeId to, Body body) {
    put_message(durable_messages_, to, term(), std::move(body));
  }
  // Constructed in place: moving the variant is expensive.
  template <class Body>
  void put_message(std::vector<Message>& messages, NodeId to, Term term, Body body) {
    add_message(messages, to, term).body.template emplace<Body>(std::move(body));
  }
  Message& add_message(std::vector<Message>& messages, NodeId to, Term term) const;
  void make_room_behind_barrier();
  void reset_election_deadline();
  void note_configuration(const Entry& entry);
  // Usually true after a message. Messages that wait behind the barrier count as output.
  bool has_nothing_to_hand_out() const {
    return !durability_.has_write(log_.last_index()) && now_messages_.empty() &&
           durable_messages_.empty() && handed_out_ == commit_ && read_results_.is_empty() &&
           !snapshots_.has_output();
  }
  void collect_messages(Ready& ready);
  void check_ready(const Ready& ready) const;

  // election.cc
  bool may_campaign() const;
  void help_out();
  bool must_ignore_vote_request(const MessageBody& body) const;
  bool is_waiting_for_own_vote() const;
  void campaign();
  void start_pre_vote();
  enum class Cause { kTimeout, kTransfer, kLeadAnew };
  void start_election(Cause cause);
  void ask_for_votes(Cause cause);
  void become_leader();
  void on_pre_vote_request(const Message& message, const PreVoteRequest& request);
  void on_pre_vote_reply(const Message& message, const PreVoteReply& reply);
  void on_vote_request(const Message& message, const VoteRequest& request);
  void on_vote_reply(const Message& message, const VoteReply& reply);
  void count_late_vote(Candidate& candidate, NodeId voter, bool granted);
  void count_vote(NodeId voter, bool granted);
  void check_quorum();
  Duration quorum_silence() const;

  // replication.cc
  void append_to_log(Entry entry);
  void replicate();
  void send_commit(Progress& progress);
  bool lacks_compacted(const Progress& progress) const;
  void send_append(Progress& progress, Index last);
  void on_append_request(const Message& message, const AppendRequest& request);
  void on_append_reply(const Message& message, const AppendReply& reply);
  bool contradicts_commit(NodeId leader, LogPosition offered);
  bool append_entries(NodeId leader, const AppendRequest& request);
  void truncate_from(Index from);
  void advance_commit();
  void commit_to(Index index);

  // read_index.cc
  void send_heartbeats();
  void on_heartbeat_request(const Message& message, const HeartbeatRequest& request);
  void on_heartbeat_reply(const Message& message, const HeartbeatReply& reply);
  void ask_for_lost_appends(Progress& progress);
  Instant next_round() const;
  bool reads_need_round() const;
  bool is_confirmed(Round round) const;
  void grant_confirmed_reads();
  void lose_reads();

  // follower_reads.cc
  void ask_leader_for_reads();
  void on_read_index_request(const Message& message, const ReadIndexRequest& request);
  void on_read_index_reply(const Message& message, const ReadIndexReply& reply);

  // lease.cc
  Duration lease_time() const;
  void promise_votes(Duration time);
  void note_round_sent();
  void extend_lease();

  // transfer.cc
  void continue_transfer();
  void end_overdue_transfer();
  void on_timeout_now(const Message& message);
  std::optional<NodeId> most_caught_up() const;

  // membership.cc
  void follow_catch_up(Progress& progress);
  void begin_round(Progress& progress);
  LogPosition append_configuration(Configuration configuration);
  void rebuild_progress();
  void continue_membership();

  // doubt.cc
  bool may_vote_in_doubt(const VoteRequest& request) const;
  void end_doubt_if_repaired();
  bool may_believe_match() const { return !doubt_ || term() > doubt_->term; }
  void note_doubt(Progress& progress, Term doubt);
  void lead_anew_for_doubt();

  // snapshot.cc
  void begin_snapshot(Progress& progress);
  void ask_for_chunk(Progress& progress);
  void ask_for_lost_chunk(Progress& progress);
  void on_snapshot_request(const Message& message, const SnapshotRequest& request);
  void on_snapshot_reply(const Message& message, const SnapshotReply& reply);

  // state_bytes.cc
  void encode_role(std::span<const NodeId> names, ByteWriter& out) const;
  void encode_log(ByteWriter& out) const;

  // verify.cc
  void verify_log() const;
  void verify_candidate(const Candidate& candidate) const;
  void verify_leader(const Leader& leader) const;
  void verify_member(const Leader& leader, const Progress& progress) const;
  void verify_reads(const Leader& leader) const;

  RaftConfig config_;
  Duration round_interval_ = config_.heartbeat_interval;
  RandomStream timeouts_;
  Instant now_;
  RoleState role_;
  RoleChange role_change_;
  RoleChange leader_loss_;
  Log log_;
  Configurations configurations_;
  Index commit_;
  Index handed_out_;  // committed entries up to here were collected
  Durability durability_;
  std::vector<std::byte> noop_payload_;

  Instant election_deadline_;
  // When a leader of the current term was last heard, since this node started.
  std::optional<Instant> heard_from_leader_;
  // With leases: until then this node has promised a leader not to vote for another node.
  Instant withholds_votes_until_;

  std::optional<Doubt> doubt_;
  Index forgotten_;
  std::optional<Contradiction> contradiction_;

  AskedReads asked_reads_;
  ReadResults read_results_;
  SnapshotTransfer snapshots_;
  std::vector<Message> now_messages_;      // for send_now, once the barrier is down
  std::vector<Message> durable_messages_;  // for send_after_durable
};

}  // namespace vesper::raft
