// Holds what the checkers of this folder know about one life of a node. A life lasts from the
// node's first turn as a member until its process ends. NodeChecker keeps the facts up to date. All
// instants are by the node's clock.
#pragma once

#include <fmt/format.h>
#include <bitset>

#include "core/node/api/disk_use.h"
#include "core/node/node.h"
#include "core/raft/raft.h"
#include "core/store/state_machine.h"
#include "sim/check/violation.h"
#include "sim/world/disk.h"
#include "sim/world/marks.h"

namespace vesper::sim {

using node::is_any_of;

// A request that the node has not answered yet.
struct OpenRequest {
  RequestId id;
  node::Request request;             // its string views dangle, so do not read them
  std::optional<kv::Access> access;  // set only for a valid Call
  std::size_t bytes = 64;            // an upper bound on the size, with the command's header
  Instant at;
  std::uint64_t epoch = 0;
  std::optional<NodeId> leader;
  std::uint64_t restored = 0;
  bool is_cancelled = false;
  // The valid reasons for a refusal that existed when the request arrived.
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

// The facts about a node's data directory, which survive a crash.
struct DirectoryFacts {
  bool was_limited = false;  // a fault has limited the disk's space at some time
  bool was_damaged = false;
  // The highest index that the log has ever had. A WAL segment may still hold entries up to this
  // index, even if Raft has truncated them.
  Index highest_entry;
  // After a restart, the node must serve the state at this index without a quorum.
  std::optional<Index> fence;
  // The highest entry that the node has applied with the directory `incarnation`.
  Index applied;
  Index marked;  // the highest commit record that the node has written to that directory
  Incarnation incarnation;
};

struct NodeFacts {
  const node::Node& node;
  const SimDisk& disk;
  DirectoryFacts& directory;
  Index& highest_commit;  // the highest commit index that any node has had
  Violations& violations;
  Marks& marks;
  const node::NodeConfig& config = node.config();
  const raft::Raft& raft = *node.raft();
  const kv::StateMachine& machine = *node.machine();
  const ClusterId cluster = node.view().cluster;
  const Duration heartbeat = config.raft.heartbeat_interval;
  const Duration election = config.raft.election_timeout_max;
  // Converts `real`, a wait's length in production, to its length in this run. A scenario may scale
  // waits.
  Duration wait(WaitKind kind, Duration real) const { return config.raft.waits.of(kind, real); }

  Instant last_turn = node.now();
  Index applied = node.view().applied;
  std::uint64_t restored = 0;  // counts the snapshots installed from leaders
  std::uint64_t epoch = 0;     // counts the changes of `leadership`
  std::pair<Term, std::optional<NodeId>> leadership;
  std::deque<OpenRequest> open;  // oldest first
  std::size_t write_bytes = 0;   // the total size of the writes in `open`
  // Counts the AppendRequests that have arrived with a commit index beyond the end of the log.
  std::uint64_t overtaking_appends = 0;
  Index incoming;  // the last entry of the latest snapshot that a leader has begun to send here

  Instant now() const { return node.now(); }
  const kv::Table& table() const { return machine.store().keys(); }
  const raft::Leader* as_leader() const { return std::get_if<raft::Leader>(&raft.role()); }
  template <class... Kinds>
  bool has_open() const {
    return std::ranges::any_of(open,
                               [](const auto& each) { return is_any_of<Kinds...>(each.request); });
  }
  // Whether the frame has the cluster id that this node puts into such a frame.
  bool is_own(const node::Frame& frame) const {
    return frame.cluster == (is_any_of<node::Form>(frame.body) ? cluster : node.frame_cluster());
  }
  // Whether the node has no reason to ignore the frame.
  bool must_accept(const node::Frame& frame) const;
  // The bytes that open backups hold beyond their own share of the memory.
  std::uint64_t backup_excess() const;
  // Whether the store, the replies and backup_excess() together exceed the store's share of memory.
  bool is_short_of_memory() const;
  // Whether the node leads, is not about to hand over, and has ended any migration.
  bool is_active_leader() const;
  // Whether the node's disk may refuse a write for lack of space.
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

// Reports a violation if some work stays undone for longer than `patience`. Each call of check() is
// one sample, and counts as one heartbeat interval. No clock is read, so a pause of the node or a
// jump of its clock cannot make work seem late.
class Overdue {
 public:
  struct Sample {
    bool is_due = false;
    bool is_possible = true;     // if false, this sample does not count
    std::uint64_t progress = 0;  // a change of this value restarts the count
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

  // During these two calls, the request is not in NodeFacts::open.
  virtual void on_request(OpenRequest& /*asked*/) {}
  virtual void on_answer(const OpenRequest& /*asked*/, const node::Answer& /*answer*/) {}
  // These two are not called for the Raft messages of the node's own cluster.
  virtual void on_received(const node::Frame& /*frame*/) {}
  virtual void on_sent(const node::Frame& /*frame*/) {}
  // The node has appended the entry as leader. The node's store has not changed since then.
  virtual void on_proposed(const raft::Entry& /*entry*/, const kv::DecodedCall* /*call*/) {}
  // Called only for a Ready that has a WAL write or a chunk of a snapshot.
  virtual void on_stored(const raft::Ready& /*ready*/) {}
  virtual void on_applied(const raft::Entry& /*entry*/, kv::Verdict /*verdict*/) {}
  virtual void on_event(const node::NodeEvent& /*event*/) {}
  virtual void on_turn_end() {}
  // Called after a turn, at most once in a heartbeat interval.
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
