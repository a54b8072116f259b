// The requests that a node accepts, and its answers: a type for each operation, and one for its
// result. Instead of the result, the answer may be one of the reasons for a failure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/base/large_variant.h"
#include "core/base/time.h"
#include "core/base/version.h"
#include "core/node/api/overload.h"
#include "core/raft/configuration.h"
#include "core/store/change_reader.h"
#include "core/store/sessions.h"

namespace vesper::node {

// --- Requests: the caller keeps their strings until on_request returns. A user's name is within
// limits.h. For requests without a kv::Caller, the runtime checks the rights ---

// Who waits for an answer. An overloaded node serves its clients in turn, and refuses what would be
// answered too late.
struct Requester {
  std::uint64_t client = 0;         // stands for an address or a user
  std::optional<Duration> timeout;  // after which it no longer waits
};

struct Get {
  std::string_view key;  // not empty
  // Answer the read on this node even if it is a follower. The read is still linearizable.
  bool at_follower = false;
  kv::Caller caller;
};
struct Put {
  std::string_view key;  // not empty
  std::string_view value;
  std::optional<kv::IdempotencyKey> once;  // the session, and the number of this request in it
  bool is_json = true;                     // otherwise the value is plain text
  kv::Caller caller;
  Requester requester = {};
};
// Any operation on the store. Every member takes it, and waits for a leader if it needs one.
struct Call {
  std::string_view operation;  // from kv::encode_operation; any bytes are allowed
  kv::Caller caller;
  Requester requester = {};
};
// The client of this Call no longer waits. The node stops what it can, and still answers the Call.
struct Cancel {
  RequestId call;
};
// Asks how long a lease lives, and gives it its full time again. Every member takes it.
struct KeepAlive {
  kv::LeaseId lease = 0;
  bool renews = true;  // false: only asks
};

// Opens a stream of watchers at any member. The id of this request names the stream. It lasts until
// it is closed or the node ends; requests for an unknown stream are Rejected.
struct OpenStream {
  bool needs_leader = false;  // polls are Rejected when the node has had no leader for a while
};
struct CloseStream {
  RequestId stream;
};
using WatchId = std::int64_t;  // within a stream
struct Watch {
  RequestId stream;
  WatchId id = 0;
  kv::Interest interest;
  kv::Revision from = 0;  // 0: the next revision
  kv::Caller caller;
};
struct Unwatch {
  RequestId stream;
  WatchId id = 0;
};
// Waits for News, at most for the time of a Call. A stream has one at a time.
struct Poll {
  RequestId stream;
};
// A poll is answered as soon as its News has a progress, even without an event.
struct WantProgress {
  RequestId stream;
};
// The client makes progress with the last News, so its history is kept (core/node/api/steady.h).
struct StillReading {
  RequestId stream;
};

// Opens a client session (core/store/sessions.h).
struct Register {
  OwnerId owner;
};
// The rest are operator requests. This one transfers leadership, to `to` or to a node that the
// leader chooses.
struct MoveLeader {
  std::optional<NodeId> to;
  bool is_stopping = false;  // a step of a graceful stop; it changes only what the node reports
};
// Adds a learner, which the other nodes will reach at this address. The address may be several
// URLs, with commas between them; also in MoveMember.
struct AddMember {
  std::string_view address;
  bool becomes_voter = false;  // without a further request, when it has caught up
};
// Gives a member another address.
struct MoveMember {
  NodeId id;
  std::string_view address;
};
struct ChangeMembers {
  raft::Configuration::Change change;
};
// An empty node asks for a new id at the address of a member that has lost its data
// (core/node/members/replacements.h). Any node answers, but only the leader can agree.
struct ReplaceMember {
  NodeId lost;
  std::string_view url;          // at which this node dials `lost`
  bool has_credentials = false;  // the sender has proved a member's secret or certificate
};
// Lists the members as this node knows them; any node answers.
struct ListMembers {};
// Makes a snapshot that includes everything acknowledged before; any node can make one.
struct MakeSnapshot {
  bool is_local = false;  // needs no quorum, and includes only what this node has applied
};
// Reads a part of a snapshot or backup that this node has, from this offset on.
struct ReadSnapshot {
  Index snapshot;  // the index at which it ends
  std::uint64_t offset = 0;
};
// Opens a backup of what this node has applied (core/node/driver/backups.h). The id of this request
// names it.
struct OpenBackup {
  enum class Form : std::uint8_t {
    kByOffset,  // a snapshot's blocks, for ReadSnapshot
    kBlocks,    // the same, for ReadBackup
    kRecords,   // in the order of their revisions, for ReadBackup
  };
  Form form = Form::kByOffset;
  bool is_local = false;  // otherwise the service has waited for a read index
};
// Takes the next part. A backup has one such request at a time.
struct ReadBackup {
  RequestId backup;
};
struct CloseBackup {
  RequestId backup;
};
// Raises the cluster version if every member reads the new one.
struct RaiseVersion {
  std::uint64_t to = 0;  // 0: the newest
};
// The process is about to end: the log records how far the node has applied it.
struct PrepareStop {};
// `vesperctl init`: asks an empty node to bootstrap its cluster, if all initial members are up and
// empty (core/node/forming.h). The request soon lapses, so repeat it until the cluster exists.
struct Bootstrap {};

struct Request final
    : std::variant<Get, Put, Register, MoveLeader, AddMember, ChangeMembers, ListMembers,
                   MakeSnapshot, ReadSnapshot, Call, Cancel, KeepAlive, OpenStream, CloseStream,
                   Watch, Unwatch, Poll, WantProgress, MoveMember, RaiseVersion, PrepareStop,
                   OpenBackup, ReadBackup, CloseBackup, StillReading, ReplaceMember, Bootstrap> {
  Request() = default;
  VESPER_LARGE_VARIANT(Request);
};

// --- Results ---

struct Got {
  std::optional<SharedBytes> value;  // not set: the key does not exist
  bool is_json = true;
};
struct Called {
  std::shared_ptr<kv::Outcome> outcome;  // the receiver may take it apart
  Index applied;  // its place in the log: the entry of a write, or the last one before a read
};
struct Cancelled {};
struct ReadyToStop {};
struct Bootstrapping {};
// In seconds. Both are 0 if there is no such lease.
struct LeaseTime {
  std::int64_t granted = 0;
  std::int64_t left = 0;
};
// Of every request for a stream, except Poll.
struct Watching {
  kv::Revision revision = 0;  // of the node's store
};
// For one watcher.
struct Delivery {
  WatchId id = 0;
  std::vector<kv::Event> events;
  kv::Revision until = 0;              // with these, it has all its events up to this revision
  kv::Revision compacted = 0;          // not 0: it has ended, because its next events may be gone
  std::optional<kv::Failure> refusal;  // it has ended, because its caller may not read its keys
};
struct News {
  std::vector<Delivery> deliveries;
  // Not 0: the node's revision. With these, all watchers of the stream have their events up to it.
  kv::Revision progress = 0;
};
using Polled = std::shared_ptr<const News>;
// The write is durable on a majority and applied (for a session, perhaps by an earlier attempt).
struct PutDone {
  kv::Revision revision = 0;  // that it has made; 0: an earlier attempt has
};
struct Registered {
  SessionId session;
};
struct LeaderMoved {
  NodeId leader;
};
struct VersionRaised {
  ClusterVersion version;
};
struct MembersChanged {
  std::optional<NodeId> added;  // the new member's id, for AddMember and ReplaceMember
};
// The members as one node sees them.
struct MembersView {
  ClusterId cluster;
  raft::Configuration configuration;
  Index index;  // of the configuration's entry
  bool is_committed = false;
  Index last;  // the node's last entry
  // Leader only: the last entry that each member is known to have, in the configuration's order.
  std::vector<Index> matches;
  std::optional<NodeId> leader;
  std::uint64_t token = 0;  // InitialCluster::token_hash; 0: this node does not know it
};
using MembersListed = std::shared_ptr<const MembersView>;
// The snapshot will be made, and include all entries up to this one at least.
struct SnapshotPromised {
  Index index;
};
struct BackupOpened {
  Index index;              // its last entry
  std::uint64_t bytes = 0;  // as a snapshot
};
struct BackupPart;                                     // core/snapshot/backup.h
using BackupRead = std::shared_ptr<const BackupPart>;  // null: the node has ended the backup
struct SnapshotRead {
  std::optional<SharedBytes> block;  // not set: this node has no such snapshot or part
};

// --- Reasons for a failure. Except after Unknown, this attempt never takes effect; another attempt
// at a session's put still may ---

// No leader, leadership not confirmed in time, or a new leader replaced the entry.
struct Rejected {};
// This node is not the leader; `leader` may be.
struct Elsewhere {
  NodeId leader;
};
// A limit is reached.
struct Overloaded {
  Overload why = Overload::kRequests;
};
// This node's disk has no room for the request.
struct DiskFull {};
// Not known to be completed in time. The request may still take effect.
struct Unknown {};
// A session's put was committed, but not applied for this reason.
struct PutRefused {
  kv::Verdict verdict = kv::Verdict::kNone;
};
// The store refuses the operation.
struct Failed {
  kv::Failure why = kv::Failure::kMalformed;
  Index applied;  // as in Called
};
// An operator's request cannot be carried out.
struct Impossible {
  std::string why;
  bool is_for_now = false;  // a later attempt may succeed
};

struct Answer final
    : std::variant<Rejected, Elsewhere, Overloaded, DiskFull, Unknown, PutRefused, Impossible, Got,
                   PutDone, Registered, LeaderMoved, MembersChanged, MembersListed,
                   SnapshotPromised, SnapshotRead, Called, Failed, Cancelled, LeaseTime, Watching,
                   Polled, VersionRaised, ReadyToStop, BackupOpened, BackupRead, Bootstrapping> {
  Answer() = default;
  VESPER_LARGE_VARIANT(Answer);
};

template <class... Kinds>
bool is_any_of(const auto& variant) {
  return (std::holds_alternative<Kinds>(variant) || ...);
}

}  // namespace vesper::node
