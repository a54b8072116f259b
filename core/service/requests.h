// What clients ask of the service: the request that opens a call, and the further messages of a
// stream. The comments name the replies (replies.h).
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/large_variant.h"
#include "core/base/time.h"
#include "core/node/api/requests.h"
#include "core/service/passwords.h"

namespace vesper::service {

// Runs one operation on the store. Reply: Executed.
struct Execute {
  explicit Execute(const kv::Operation& what)
      : access(kv::access_of(what)), least_ttl(kv::least_ttl(what)) {
    operation.reserve(256);
    kv::encode_operation(what, operation);
  }
  std::vector<std::byte> operation;
  kv::Access access;
  std::int64_t least_ttl;
};
// Passes a request directly to the node. The request neither waits for an election nor is forwarded
// to the leader. The service fills in the request's caller. The call's Responder must own the bytes
// that the request refers to. Reply: node::Answer.
struct AskNode {
  node::Request request;
};
// Reply: Done, if the node can answer a linearizable read now.
struct CheckHealth {};
// gRPC's health check. Reply: Serving; if `watches` is set, again after each change.
struct GetServing {
  bool is_of_server = true;  // false: asks about one named service, which is reported as unknown
  bool watches = false;
};

// Each of these two requests opens a stream. The streams' messages are at the end of this file.
struct OpenWatchStream {};
struct OpenKeepAliveStream {};

// Reply: Executed.
struct GrantLease {
  kv::LeaseId lease = 0;  // 0: the service chooses
  std::int64_t seconds = 0;
};
// Reply: LeaseInfo.
struct GetLease {
  kv::LeaseId lease = 0;
  bool wants_keys = false;
};
// Reply: LeaseList.
struct ListLeases {};
// Renews the lease of a key. Reply: KeyRenewed.
struct RenewKey {
  std::string key;
  std::vector<kv::Revision> revisions;  // the key must have one of these; empty: any
};

// Waits until the caller wins the lock or the election. Reply: Locked or Elected.
struct Campaign {
  std::string name;
  kv::LeaseId lease = 0;  // 0: the service grants a new lease
  std::string value;
  bool is_lock = false;
};
// The reply to Unlock, Proclaim and Resign is Done.
struct Unlock {
  std::string key;
};
struct Proclaim {
  std::string key;
  kv::Revision created = 0;
  std::string value;
};
struct Resign {
  std::string key;
  kv::Revision created = 0;
};
// Reply: CurrentLeader; if `observes` is set, again after each change.
struct GetLeader {
  std::string name;
  bool observes = false;
};

// Reply: Token.
struct Authenticate {
  Password login;
};
// Adds a user, or changes a user's password. Reply: Done.
struct SetPassword {
  std::string user;
  std::optional<std::string> password;  // none: only a certificate can prove this user
  bool is_new = true;
  bool is_hashed = false;            // `password` holds a bcrypt hash, not the plain text
  bool is_certificate_only = false;  // the user has no password, and never gets one
};
// Reply: AuthStatus for kStatus, UserNames for kUsers, RoleNames for kRoles and kUser, and
// Permissions for kRole.
struct GetRules {
  enum class What : std::uint8_t { kStatus, kUsers, kRoles, kUser, kRole };
  What what = What::kStatus;
  std::string name;
};

// The reply to each of the next five requests is MemberList.
struct ListMembers {
  bool is_linearizable = false;
};
// In AddMember and UpdateMember, `address` is a comma-separated list of peer URLs.
struct AddMember {
  std::string address;
  bool is_learner = false;
};
struct UpdateMember {
  NodeId id;
  std::string address;
};
struct PromoteMember {
  NodeId id;
};
struct RemoveMember {
  NodeId id;
};

// Reply: MemberStatus.
struct GetStatus {};
// Reply: AlarmList.
struct ManageAlarms {
  enum class Action : std::uint8_t { kGet, kActivate, kDeactivate };
  Action action = Action::kGet;
  kv::Alarm alarm;  // for kGet only its kind counts, and kNone means all
};
// Reply: KeysHash.
struct HashKeys {
  kv::Revision revision = 0;  // 0: the current one
  bool wants_revisions = true;
};
// The reply to Defragment and MoveLeader is Done.
struct Defragment {};
struct MoveLeader {
  NodeId to;
};
// Replies: one SnapshotPart after another, until the snapshot is complete.
struct SaveSnapshot {};

struct Request final
    : std::variant<Execute, AskNode, CheckHealth, OpenWatchStream, OpenKeepAliveStream, GrantLease,
                   GetLease, ListLeases, Campaign, Unlock, Proclaim, Resign, GetLeader,
                   Authenticate, SetPassword, GetRules, ListMembers, AddMember, UpdateMember,
                   PromoteMember, RemoveMember, GetStatus, ManageAlarms, HashKeys, Defragment,
                   MoveLeader, SaveSnapshot, GetServing, RenewKey> {
  VESPER_LARGE_VARIANT(Request);
};

struct CallOptions {
  Credentials credentials;
  std::optional<Duration> timeout;
  bool needs_leader = false;  // the call fails if the node has no leader, or loses it
  // The client is etcd's Go client, which repeats the call at its next member after try_elsewhere.
  bool rotates = false;
};

// Replies: WatchCreated or WatchRefused; then WatchEvents, WatchProgress, and perhaps WatchEnded.
struct CreateWatch {
  std::string key;
  std::string end;
  kv::Interest interest;  // its key range is unused; `key` and `end` give the range
  kv::Revision from = 0;  // 0: the next revision
  node::WatchId id = 0;   // 0: the service chooses
  bool wants_notices = false;
  bool takes_fragments = false;
};
// Reply: WatchEnded, if there is such a watcher.
struct CancelWatch {
  node::WatchId id = 0;
};
// Reply: WatchProgress for all watchers. Several waiting requests share one reply.
struct RequestProgress {};
// Reply: LeaseRenewed.
struct RenewLease {
  kv::LeaseId lease = 0;
};

using Message = std::variant<CreateWatch, CancelWatch, RequestProgress, RenewLease>;

}  // namespace vesper::service
