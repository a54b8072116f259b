// What clients ask of the service: the request that opens a call, and the further messages of a
// stream. The comments name the replies (replies.h).
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/time.h"
#include "core/node/api/requests.h"
#include "core/service/passwords.h"

namespace vesper::service {

// One operation on the store: Executed.
struct Execute {
  explicit Execute(const kv::Operation& what) : access(kv::access_of(what)) {
    operation.reserve(256);
    kv::encode_operation(what, operation);
  }
  std::vector<std::byte> operation;
  kv::Access access;
};
// A request that waits for no election, and is not passed on to the leader: the node's Answer. The
// service fills in the caller. The call's Responder keeps the bytes.
struct AskNode {
  node::Request request;
};
// Done, if the node can answer a linearizable read now.
struct CheckHealth {};
// Serving; for a watcher, again after each change.
struct GetServing {
  bool is_of_server = true;  // otherwise it names a service, and none has a status of its own
  bool watches = false;
};

// Streams. Their messages are below.
struct OpenWatchStream {};
struct OpenKeepAliveStream {};

// Executed.
struct GrantLease {
  kv::LeaseId lease = 0;  // 0: the service chooses
  std::int64_t seconds = 0;
};
// LeaseInfo.
struct GetLease {
  kv::LeaseId lease = 0;
  bool wants_keys = false;
};
// LeaseList.
struct ListLeases {};

// Locked or Elected, when it has won.
struct Campaign {
  std::string name;
  kv::LeaseId lease = 0;  // 0: a new one
  std::string value;
  bool is_lock = false;
};
// These three: Done.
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
// CurrentLeader; for an observer, again after each change.
struct GetLeader {
  std::string name;
  bool observes = false;
};

// Token.
struct Authenticate {
  Password login;
};
// Adds a user, or changes the password of one: Done.
struct SetPassword {
  std::string user;
  std::optional<std::string> password;  // none: only a certificate can prove this user
  bool is_new = true;
  bool is_hashed = false;            // `password` is its bcrypt hash
  bool is_certificate_only = false;  // the user has no password, and never gets one
};
// AuthStatus, UserNames, RoleNames (also for one user), or Permissions.
struct GetRules {
  enum class What : std::uint8_t { kStatus, kUsers, kRoles, kUser, kRole };
  What what = What::kStatus;
  std::string name;
};

// These five: MemberList.
struct ListMembers {
  bool is_linearizable = false;
};
// Here and below, several peer URLs have commas between them.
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

// MemberStatus.
struct GetStatus {};
// AlarmList.
struct ManageAlarms {
  enum class Action : std::uint8_t { kGet, kActivate, kDeactivate };
  Action action = Action::kGet;
  kv::Alarm alarm;  // for kGet only its kind counts, and kNone means all
};
// KeysHash.
struct HashKeys {
  kv::Revision revision = 0;  // 0: the current one
  bool wants_revisions = true;
};
// These two: Done.
struct Defragment {};
struct MoveLeader {
  NodeId to;
};
// SnapshotPart, until the snapshot is complete.
struct SaveSnapshot {};

using Request = std::variant<Execute, AskNode, CheckHealth, OpenWatchStream, OpenKeepAliveStream,
                             GrantLease, GetLease, ListLeases, Campaign, Unlock, Proclaim, Resign,
                             GetLeader, Authenticate, SetPassword, GetRules, ListMembers, AddMember,
                             UpdateMember, PromoteMember, RemoveMember, GetStatus, ManageAlarms,
                             HashKeys, Defragment, MoveLeader, SaveSnapshot, GetServing>;

struct CallOptions {
  Credentials credentials;
  std::optional<Duration> timeout;
  bool needs_leader = false;  // the call fails if the node has no leader, or loses it
  // The client is etcd's Go client, which repeats the call at its next member after try_elsewhere.
  bool rotates = false;
};

// WatchCreated or WatchRefused; then WatchEvents, WatchProgress, and perhaps WatchEnded.
struct CreateWatch {
  std::string key;
  std::string end;
  kv::Interest interest;  // without the keys
  kv::Revision from = 0;  // 0: the next revision
  node::WatchId id = 0;   // 0: the service chooses
  bool wants_notices = false;
  bool takes_fragments = false;
};
// WatchEnded, if there is such a watcher.
struct CancelWatch {
  node::WatchId id = 0;
};
// WatchProgress for all watchers. One reply serves all requests that wait for it.
struct RequestProgress {};
// LeaseRenewed.
struct RenewLease {
  kv::LeaseId lease = 0;
};

using Message = std::variant<CreateWatch, CancelWatch, RequestProgress, RenewLease>;

}  // namespace vesper::service
