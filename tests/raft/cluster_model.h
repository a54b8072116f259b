// A whole cluster of Raft objects. Its network and disks do only what a schedule says: which
// message arrives, is lost or arrives twice; on which node time passes; which write completes;
// which node crashes, and which writes had reached its disk; which node takes a snapshot, and when
// a piece of one is read or stored. After every action the model checks Raft's safety properties
// from outside, and remembers the first violation. Faults are errors planted in the model: they
// show that the checks can fail.
#pragma once

#include <cstdint>
#include <deque>
#include <iosfwd>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/raft/raft.h"

namespace vesper::raft::testing {

enum class Move : std::uint8_t {
  kCalm,       // `n` + 1 rounds: every write completes, every message arrives in order
  kDeliver,    // message `n`, modulo the number in flight, arrives
  kDisk,       // the node's `n` + 1 oldest writes complete
  kTick,       // the node's next deadline fires
  kPass,       // `n` tenths of a second pass on all nodes, without a tick
  kPropose,    // a client's command
  kRead,       // a client's linearizable read
  kDrop,       // message `n` is lost
  kDuplicate,  // message `n` arrives, and stays in flight
  kCrash,      // the node stops; the first `n` of its unfinished writes had reached the disk
  kRestart,    // the node starts again from its disk
  kPartition,  // the bits of `n` split the nodes into two groups
  kHeal,       // the partition ends
  kTransfer,   // the node is asked to transfer leadership to node `n` - 1; 0: to any node
  kCompact,    // the node takes a snapshot and drops the covered entries, except the last `n`
  kPiece,      // the node's oldest read or write of a snapshot piece completes, or it restores
};

struct Action {
  Move move = Move::kCalm;
  std::uint8_t node = 0;
  std::uint16_t n = 0;
};
std::ostream& operator<<(std::ostream& out, const Action& action);
using Schedule = std::vector<Action>;

struct Faults {
  bool forgets_vote = false;     // a restarted node has its term and log, but not its vote
  bool replies_early = false;    // messages that must wait for the disk are sent at once
  bool loses_synced = false;     // a crash also loses the last completed write
  bool skips_barrier = false;    // Raft is told that its hard state is on disk before it is
  bool serves_any_read = false;  // a node answers reads at its own commit index
};

// How often a run reached the situations that the test must cover.
struct Reached {
  std::uint64_t elections = 0;
  std::uint64_t commits = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t reads = 0;  // granted by a leader to itself
  std::uint64_t follower_reads = 0;
  std::uint64_t truncations = 0;
  std::uint64_t restarts = 0;
  std::uint64_t leader_crashes = 0;
  std::uint64_t writes_lost = 0;
  std::uint64_t step_downs = 0;
  std::uint64_t recoveries = 0;
  std::uint64_t transfers = 0;        // begun
  std::uint64_t transfers_heard = 0;  // elections that a transfer started
  std::uint64_t transfers_won = 0;    // leaders elected by a transfer
  std::uint64_t compactions = 0;
  std::uint64_t pieces = 0;             // stored by followers
  std::uint64_t resumed = 0;            // snapshots continued by another leader
  std::uint64_t restores = 0;           // of a snapshot that replaced the log
  std::uint64_t kept_suffixes = 0;      // of a snapshot that the log agreed with
  std::uint64_t joined_at_restart = 0;  // the log was replaced only after a crash
};

class ClusterModel {
 public:
  ClusterModel(std::uint32_t nodes, Faults faults);

  void act(const Action& action);
  // Restarts all nodes, ends the partition and lets time pass evenly. Then every node must apply a
  // new command.
  void recover();
  const std::optional<std::string>& violation() const { return violation_; }
  const Reached& reached() const { return reached_; }

 private:
  // A queued write, with the messages that wait until it and all earlier ones are durable.
  struct Write {
    WriteId id;
    std::optional<HardState> hard_state;
    std::optional<LogPosition> restart_after;
    std::optional<Index> truncate_from;
    std::vector<Entry> entries;
    std::vector<Message> messages;
  };
  struct Disk {
    HardState hard_state;
    // All entries from index 1 on. A restarted node reads only those after `begin`.
    std::vector<Entry> log;
    Index begin;
    SnapshotId snapshot;  // the newest
  };
  // Work of the disk's background lane: to read a wanted piece, or to store a received one.
  struct Piece {
    std::optional<ChunkWanted> wanted;
    SnapshotId snapshot;
    std::uint64_t next = 0;  // the offset after it, once it is stored
  };
  struct Incoming {
    SnapshotId snapshot;
    std::uint64_t next = 0;
    std::optional<NodeId> leader;  // the sender of the last piece
  };
  struct Node {
    std::optional<Raft> raft;
    std::uint64_t life = 0;
    Instant now = Instant::from_nanoseconds(1'000'000'000);
    Disk disk;
    Disk disk_before;  // before the last completed write, for loses_synced
    std::deque<Write> writes;
    Index applied;
    Index commit;
    Term led;  // the term it led at the last check; 0: it was not the leader
    Index led_last;
    std::map<RequestId, Index> reads;  // the last acknowledged entry when each read arrived
    std::set<RequestId> asked;         // those of `reads` that its leader was asked about
    std::map<Index, Term> proposals;   // its clients' commands that wait for an answer
    SnapshotId newest;                 // the newest durable snapshot that Raft knows
    std::deque<Piece> pieces;
    std::optional<Incoming> incoming;
    std::optional<SnapshotId> whole;  // complete and durable, to be restored
    bool restores_now = false;        // after the next collect
  };
  struct Content {
    std::uint32_t checksum = 0;
    Term previous;
    bool operator==(const Content&) const = default;
  };

  void calm_round();
  void deliver(std::size_t at, bool keep);
  void propose(Node& node);
  void read(Node& node);
  void transfer(Node& node, std::size_t target);
  void complete_write(std::uint32_t id);
  void write_to(Disk& disk, const Write& write);
  void crash(std::uint32_t id, std::size_t kept);
  void restart(std::uint32_t id);
  bool everyone_applied(Index index) const;

  // cluster_snapshots.cc
  void compact(std::uint32_t id, std::uint64_t keep);
  void finish_piece(std::uint32_t id, bool is_refused);
  void on_chunk(std::uint32_t id, const ChunkReceived& chunk);
  bool restore_whole(std::uint32_t id);
  void keep_snapshot(std::uint32_t id, const SnapshotId& snapshot);
  void join_snapshot(Disk& disk);
  void replace_log(Disk& disk, LogPosition last);

  void drain(std::uint32_t id);
  void absorb(std::uint32_t id, const Ready& ready);
  void send(std::uint32_t id, const Message& message);
  void check_sent(std::uint32_t id, const Message& message);
  void check_transfer(std::uint32_t id, const Message& message);
  void check_entries(const Node& node, const Ready& ready);
  void apply(std::uint32_t id, const Entry& entry);
  void grant(Node& node, const GrantedRead& read);
  void check_state(std::uint32_t id);
  void check_leader(std::uint32_t id);
  void check_new_leader(std::uint32_t id);
  void check_durable(const Node& node);
  void record_commits(std::uint32_t id);
  void check_acknowledged_from(Index from);
  std::size_t copies_of(LogPosition position) const;
  void require(bool holds, const char* invariant, std::uint32_t id);

  Faults faults_;
  std::vector<Node> nodes_;
  std::vector<Message> network_;
  std::uint32_t partition_ = 0;
  std::uint64_t counter_ = 0;
  Ready ready_;
  std::optional<std::string> violation_;
  Reached reached_;

  std::map<Term, std::pair<std::uint32_t, std::uint64_t>> leaders_;  // node and life
  std::map<std::pair<std::uint32_t, Term>, NodeId> votes_;
  std::map<std::pair<std::uint32_t, Term>, Index> told_;  // targets of TimeoutNow; last log index
  std::map<Term, std::uint32_t> marked_;                  // the node that campaigns by transfer
  std::map<LogPosition, Content> contents_;
  struct Committed {
    LogPosition position;
    Term by;
  };
  std::map<Index, Committed> committed_;
  std::vector<Entry> applied_entries_;  // the first to be applied at each index
  std::map<Index, std::uint32_t> applied_;
  std::map<Index, LogPosition> acknowledged_;
};

inline bool holds(const std::vector<Entry>& log, LogPosition position) {
  const std::uint64_t at = position.index.value();
  return at >= 1 && at <= log.size() && log[at - 1].position() == position;
}

}  // namespace vesper::raft::testing
