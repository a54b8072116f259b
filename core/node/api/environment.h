// The interfaces between a Node and the outside: clock, network, clients and observer. (The disk is
// in core/storage/disk.h.) The real runtime and the simulator implement them; all other code is the
// same. A Node uses network, disk and clients only in run_turn and open. (One exception: it notes
// lost or contradicted data on the disk at once.) None of them may call the Node back.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/random.h"
#include "core/node/api/events.h"
#include "core/node/api/requests.h"

namespace vesper::raft {
class Raft;
}

namespace vesper::node {

class Clock {
 public:
  virtual ~Clock() = default;
  // Never goes backwards.
  virtual Instant now() const = 0;
};

// The committed members and their addresses, according to one member's log.
struct AddressRecord {
  // A higher one comes from a log that is more up to date.
  struct Version {
    Term term;    // of the log's last entry
    Index index;  // of its latest configuration
    bool is_committed = false;
    constexpr auto operator<=>(const Version&) const = default;
  };
  raft::Configuration members;
  ClusterId cluster = {};
  Version version = {};
};

// For each peer that has connected to a node, the address that the peer has last dialled.
using Dials = std::map<NodeId, std::string>;

class Network {
 public:
  virtual ~Network() = default;
  // Sends one frame (core/node/api/wire.h). Never blocks. The frame may be lost, repeated, delayed
  // or reordered. The bytes belong to the caller: copy what is needed after the call.
  virtual void send(NodeId to, ByteView frame) = 0;
  // Called at the start and after each change. Frames may also be sent to other nodes.
  virtual void meet(const AddressRecord& record) = 0;
  // The addresses at which peers reach this node. The node may also ask while it takes a request.
  virtual Dials dials() { return {}; }
};

class Clients {
 public:
  virtual ~Clients() = default;
  // Called exactly once for each request.
  virtual void answer(RequestId request, const Answer& answer) = 0;
};

enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };
const char* role_name(Role role);
Role role_of(const raft::Raft& raft);

enum class Phase : std::uint8_t {
  kForming,  // empty: waits until its cluster is formed, or until a cluster adds it
  kRunning,
  kStopped,  // by an error, or because this node must not take part; see stop_reason
};

// For a node whose disk lost a part of its log. It does not vote until its peers have repaired it.
struct DoubtView {
  Term term;          // only a leader of a later term can repair the log
  Index first;        // first entry that may be lost
  Index last;         // last entry that may be lost, as far as known
  std::string where;  // file, offset, and what is wrong there
  bool operator==(const DoubtView&) const = default;
};

// A node's state between turns, as others may see it. Plain values, cheap to copy.
struct NodeView {
  NodeId id;
  Phase phase = Phase::kForming;
  Role role = Role::kFollower;
  Term term;
  std::optional<NodeId> vote;
  std::optional<NodeId> leader;
  Index commit;
  Index applied;
  Index base;      // the log begins after it
  Index last;      // last entry in the log
  Index snapshot;  // last entry in the newest durable snapshot
  Index durable;   // last entry known to be on this node's disk
  // The last group that recovery found in the log is not safe yet (RecoveredLog::unmarked_after).
  bool is_end_unmarked = false;
  // The configuration in force on this node, and the index of its entry.
  Index configuration;
  bool is_joint = false;
  bool is_voter = false;  // this node
  std::uint32_t members = 0;
  ClusterId cluster;
  Incarnation incarnation;
  std::uint64_t state_hash = 0;
  std::uint64_t keys = 0;
  std::uint64_t sessions = 0;
  std::uint64_t torn_tails = 0;  // incomplete writes at the log's end, cut at start-up
  std::uint64_t restored = 0;    // snapshots installed from leaders since start-up
  // Reads since start-up: by lease, and on a follower by the leader's read index.
  std::uint64_t lease_reads = 0;
  std::uint64_t follower_reads = 0;
  // Whether the disk refused to give space and has not given it since: for anything, and for the
  // log. `log_room`: the bytes that the log can still write without more space.
  bool disk_full = false;
  bool log_full = false;
  std::uint64_t snapshot_bytes = 0;
  std::uint64_t log_room = 0;
  // Since start-up: check points at which a majority agreed with this node, and differences found.
  std::uint64_t checks = 0;
  std::uint64_t differences = 0;
  std::optional<DoubtView> doubt;
  std::optional<Ailment> ailment;  // for which this follower refuses calls
  bool is_lagging = false;         // as Health::is_lagging
  // Whether the store is at least as new as all that this node has ever shown (freshness.h).
  bool is_current = false;
  bool is_migrating = false;  // the store is still at a version that this program only replays
  bool operator==(const NodeView&) const = default;
};

struct NodeEvent {
  EventBody body;
  NodeView view;
};

// The result of applying one entry.
struct Applied {
  kv::Verdict verdict = kv::Verdict::kNone;
  // Of store and sessions, after this entry. It is not known while deleted keys are swept.
  std::optional<std::uint64_t> state_hash;
};

// The simulator's checkers and traces and the runtime's log lines are observers. Override only the
// calls that you need. They come from inside run_turn, in the order of events. on_event and
// on_configuration also come from open, and on_event from inputs.
class Observer {
 public:
  virtual ~Observer() = default;
  // A Ready was collected; none of its effects has happened yet.
  virtual void on_ready(const NodeView& /*view*/, const raft::Ready& /*ready*/) {}
  // A message enters the outbox: everything that it acknowledges must be durable.
  virtual void on_send(const NodeView& /*view*/, const raft::Message& /*message*/) {}
  // The log batch `ticket` of the disk's log lane was submitted; it ends with the write `last`.
  virtual void on_log_submitted(const NodeView& /*view*/, std::uint64_t /*ticket*/,
                                WriteId /*last*/) {}
  virtual void on_applied(const NodeView& /*view*/, const raft::Entry& /*entry*/,
                          const Applied& /*applied*/) {}
  // False: on_applied gets no state hash, and the hash in its view may be older. After a change of
  // the access rules, a new hash costs as much as all rules.
  virtual bool wants_each_state_hash() const { return true; }
  // A leader's snapshot replaced the log up to `last`, the store and the sessions.
  virtual void on_restored(const NodeView& /*view*/, LogPosition /*last*/,
                           std::uint64_t /*state_hash*/) {}
  // The configuration in the entry at `index` came into force on this node: the entry was appended,
  // later ones were truncated, or the node started with it.
  virtual void on_configuration(const NodeView& /*view*/, Index /*index*/,
                                const raft::Configuration& /*configuration*/) {}
  virtual void on_event(const NodeEvent& /*event*/) {}
};

struct Environment {
  Clock& clock;
  Network& network;
  storage::Disk& disk;
  Clients& clients;
  Observer& observer;
  // Needs a new seed for each start of the process: from the operating system, or in the simulator
  // from the scenario's seed, the node and the number of the start.
  Random random;
};

}  // namespace vesper::node
