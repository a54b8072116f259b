// What the checkers of this folder know about one life of a node, from its first turn as a member.
// NodeChecker keeps it up to date. All instants are by the node's clock.
#pragma once

#include <fmt/format.h>
#include <bitset>

#include "core/node/api/disk_use.h"
#include "sim/check/violation.h"
#include "sim/world/disk.h"
#include "sim/world/marks.h"

namespace vesper::sim {

using node::is_any_of;

// A request that the node has not answered yet.
struct OpenRequest {
  RequestId id;
  node::Request request;             // its views have expired
  std::optional<kv::Access> access;  // of a valid Call
  std::size_t bytes = 64;            // an upper bound, with the head of its command
  Instant at;
  std::uint64_t epoch = 0;
  std::optional<NodeId> leader;
  std::uint64_t restored = 0;
  bool is_cancelled = false;
  // The causes of a refusal at its arrival.
  std::bitset<node::kOverloads.size()> met_limits;
  bool met_full_disk = false;
  bool met_obstacle = false;

  void meet(node::Overload limit, bool is_reached) {
    if (is_reached) met_limits.set(static_cast<std::size_t>(limit));
  }
  bool writes() const {
    return access == kv::Access::kWrite || is_any_of<node::Put, node::Register>(request);
  }
};

// What outlasts a crash.
struct DirectoryFacts {
  bool was_limited = false;  // the disk's space, at any time
  bool was_damaged = false;
  Index highest_entry;         // that it has ever had: a segment keeps entries that were truncated
  std::optional<Index> fence;  // the node must serve this state without a quorum
};

struct NodeFacts {
  const node::Node& node;
  const SimDisk& disk;
  DirectoryFacts& directory;
  ClusterVersion& highest_format;  // that any node has had
  Index& highest_commit;           // likewise
  Violations& violations;
  Marks& marks;
  const node::NodeConfig& config = node.config();
  const raft::Raft& raft = *node.raft();
  const kv::StateMachine& machine = *node.machine();
  const ClusterId cluster = node.view().cluster;
  const Duration heartbeat = config.raft.heartbeat_interval;
  const Duration election = config.raft.election_timeout_max;
  // The length of a wait in this run, which a knob may have scaled.
  Duration wait(WaitKind kind, Duration real) const { return config.raft.waits.of(kind, real); }

  Instant last_turn = node.now();
  Index applied = node.view().applied;
  std::uint64_t restored = 0;  // snapshots from leaders
  std::uint64_t epoch = 0;     // counts the changes of `leadership`
  std::pair<Term, std::optional<NodeId>> leadership;
  std::deque<OpenRequest> open;  // oldest first
  std::size_t write_bytes = 0;   // of the writes among them
  // At version 4, a leader may hold writes back after a voter has offered to take over.
  bool may_hold_back = false;
  Index incoming;  // the last entry of a leader's snapshot, which replaces the store

  Instant now() const { return node.now(); }
  const kv::Table& table() const { return machine.store().keys(); }
  const raft::Leader* as_leader() const { return std::get_if<raft::Leader>(&raft.role()); }
  template <class... Kinds>
  bool has_open() const {
    return std::ranges::any_of(open,
                               [](const auto& each) { return is_any_of<Kinds...>(each.request); });
  }
  // Whether the node has no reason to ignore the frame.
  bool must_accept(const node::Frame& frame) const;
  // What backups keep beyond their own share of the memory.
  std::uint64_t backup_excess() const;
  // With that, history has used up the store's share of the memory.
  bool is_short_of_memory() const;
  // It leads, and is not about to hand over.
  bool is_active_leader() const;
  // Whether its disk may refuse a write.
  bool may_lack_space() const { return disk.size() || disk.has_limit() || node.view().disk_full; }
  // The node is an active leader without a backlog, so no limit keeps it from appending an entry.
  bool can_append() const;

  template <class... Values>
  void require(bool holds, const char* invariant, fmt::format_string<const Values&...> otherwise,
               const Values&... values) const {
    if (!holds) report(invariant, fmt::format(otherwise, values...));
  }
  void report(const char* invariant, const std::string& what,
              const Witnesses& witnesses = {}) const;
};

// Measures how long some work stays undone. It counts samples, so that a pause or a jump of the
// clock makes nothing late.
class Overdue {
 public:
  struct Sample {
    bool is_due = false;
    bool is_possible = true;     // otherwise this sample does not count
    std::uint64_t progress = 0;  // the count begins again when it changes
  };

  Overdue(const NodeFacts& facts, const char* invariant, const char* work, Duration patience = {})
      : facts_(facts), invariant_(invariant), work_(work), patience_(patience) {}
  void check(Sample sample);

 private:
  const NodeFacts& facts_;
  const char* const invariant_;
  const char* const work_;
  const Duration patience_;
  std::uint64_t progress_ = 0;
  std::int64_t samples_ = 0;
};

// A group of invariants, for one life of a node.
class NodeInvariants {
 public:
  explicit NodeInvariants(const NodeFacts& facts) : facts_(facts) {}
  virtual ~NodeInvariants() = default;

  // The request is not in NodeFacts::open during these two.
  virtual void on_request(OpenRequest& /*asked*/) {}
  virtual void on_answer(const OpenRequest& /*asked*/, const node::Answer& /*answer*/) {}
  // These two leave out the Raft messages of the node's cluster.
  virtual void on_received(const node::Frame& /*frame*/) {}
  virtual void on_sent(const node::Frame& /*frame*/) {}
  // A leader has appended the entry. Its store has not changed since.
  virtual void on_proposed(const raft::Entry& /*entry*/, const kv::DecodedCall* /*call*/) {}
  // Only for a Ready with a write or with a part of a snapshot.
  virtual void on_stored(const raft::Ready& /*ready*/) {}
  virtual void on_applied(const raft::Entry& /*entry*/, kv::Verdict /*verdict*/) {}
  virtual void on_event(const node::NodeEvent& /*event*/) {}
  virtual void on_turn_end() {}
  // After a turn, at most once in a heartbeat interval.
  virtual void on_sample(const node::NodeView& /*view*/) {}

 protected:
  const NodeFacts& facts_;
};

std::unique_ptr<NodeInvariants> admission_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> answer_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> backup_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> compaction_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> disk_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> forwarding_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> health_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> memory_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> snapshot_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> upkeep_invariants(const NodeFacts& facts);
std::unique_ptr<NodeInvariants> version_invariants(const NodeFacts& facts);

}  // namespace vesper::sim
