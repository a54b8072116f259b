// The events that a node reports to its observer: state changes, not traffic. Each event is a type
// with its data. `describe` returns the text for logs and traces.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/large_variant.h"
#include "core/node/api/ailment.h"
#include "core/node/api/overload.h"
#include "core/raft/configuration.h"
#include "core/raft/role_change.h"
#include "core/snapshot/cause.h"
#include "core/storage/doubt.h"

namespace vesper::node {

// An empty node waits until these nodes are up, or until they add it to their cluster. Without
// nodes: it waits for n0 to form the cluster.
struct Waiting {
  std::vector<NodeId> nodes;
  bool is_joining = false;
  std::string init_at = {};  // not empty: the node also waits for `vesperctl init` at this URL
};
struct Formed {
  std::optional<NodeId> told_by;  // not set: this node formed the cluster
  bool is_alone = false;          // --form
};
struct Recovered {
  std::size_t entries = 0;
  Term term;
  Index snapshot;  // 0: none
  std::vector<std::string> notes;
};
// The role, term or leader changed: see the view.
struct RoleChanged {
  raft::RoleChange why = {};
  std::optional<Ailment> ailment = {};  // with RoleCause::kSick
  Duration pause = {};                  // shortly before, the node did not run for this time
};
// The node has missed a deadline by far. `length` is the time between its last two turns.
struct Paused {
  Duration length;
};
struct HandsOver {
  NodeId to;
  std::optional<Ailment> why = {};  // none: an operator asked for it
  bool resigns = false;             // a transfer has failed
  bool is_stopping = false;         // see MoveLeader
};
struct HandOverFailed {};
struct MembersInForce {
  raft::Configuration configuration;
};
// A step of an automatic replacement is committed.
struct Replaces {
  enum class Stage : std::uint8_t { kBegun, kCompleted, kAbandoned };
  raft::Replacement members;
  Stage stage = Stage::kBegun;
};
struct HasSnapshot {
  Index to;
  SnapshotCause why = SnapshotCause::kLoaded;
};
// Another node's state differs from this node's.
struct StateDiffers {
  NodeId node;
  Index at;
};
struct InDoubt {
  storage::Doubt doubt;
  bool is_new = false;  // false: an earlier run already found all of it
};
struct DoubtOver {
  Index up_to;
};
// An input that does not belong here was ignored. Reported at most once a second.
struct Ignored {
  std::string why;
  std::uint64_t count = 0;  // so far
};
struct Stopped {
  std::string why;
};
struct DiskIsFull {
  std::uint64_t log_room = 0;  // bytes that the log can still write
};
struct DiskHasRoom {};
// A leader compacts history before its time is over. Reported at most once a second.
struct CompactsForRoom {
  std::int64_t revision = 0;
  std::uint64_t history = 0;  // bytes
  std::uint64_t history_max = 0;
  std::uint64_t count = 0;  // so far
};
// Reported for the first refusal with each reason, and otherwise at most once in ten seconds.
struct Refuses {
  Overload why = Overload::kRequests;
  std::uint64_t count = 0;  // so far, with this reason
};

struct EventBody final
    : std::variant<Waiting, Formed, Recovered, RoleChanged, HandsOver, HandOverFailed,
                   MembersInForce, HasSnapshot, StateDiffers, InDoubt, DoubtOver, Ignored, Stopped,
                   DiskIsFull, DiskHasRoom, CompactsForRoom, Refuses, Replaces, Paused> {
  EventBody() = default;
  VESPER_LARGE_VARIANT(EventBody);
};

// The text after the event's name, such as "to n1" or "for n0, n2". For RoleChanged it is the
// reason, without the node as its subject: "won the election".
std::string describe(const EventBody& event);
// A name for programs, such as "no_quorum".
const char* label_of(raft::RoleCause cause);

}  // namespace vesper::node
