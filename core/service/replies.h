// The messages from the service to a client. requests.h says which request gets which.
#pragma once

#include <span>

#include "core/service/requests.h"
#include "core/service/status.h"
#include "core/service/unread_events.h"
#include "core/store/users.h"

namespace vesper::service {

struct Done {
  bool is_noop = false;  // an Unlock or Resign has found no key to delete
};
struct Executed {
  std::shared_ptr<kv::Outcome> outcome;  // the receiver may take it apart
};

inline constexpr node::WatchId kAllWatchers = -1;
struct WatchCreated {
  node::WatchId id = 0;
};
struct WatchRefused {
  std::string reason;
};
struct WatchEnded {
  node::WatchId id = 0;
  kv::Revision compacted = 0;  // not 0: because its next events may be gone
  std::string reason;          // not empty: because of its user's rights
};
// With these two, a watcher has its events up to the reply's revision.
struct WatchEvents {
  node::WatchId id = 0;
  node::Polled owner;  // of the events
  std::span<const kv::Event> events;
  std::uint64_t memory = 0;
  bool is_fragment = false;  // the next message continues this one
  // Null if the events are short. A transport keeps this instead of the events. Messages that share
  // it take their events from it in order.
  std::shared_ptr<UnreadEvents> unread;
};
struct WatchProgress {
  node::WatchId id = kAllWatchers;
};

struct LeaseRenewed {
  kv::LeaseId lease = 0;
  std::int64_t seconds = 0;  // 0: there is no such lease
};
using Records = std::shared_ptr<const std::vector<kv::Record>>;
struct LeaseInfo {
  kv::LeaseId lease = 0;
  node::LeaseTime time;
  Records keys;  // may be null
};
struct LeaseList {
  Records leases;  // for kv::lease_in
};

// In both, `is_noop` means that the caller had won before, and nothing was written.
struct Locked {
  std::string key;
  bool is_noop = false;
};
struct Elected {
  std::string name;
  std::string key;
  kv::Revision created = 0;
  kv::LeaseId lease = 0;
  bool is_noop = false;
};
struct CurrentLeader {
  kv::Record record;
};

struct AuthStatus {
  bool is_enabled = false;
  std::uint64_t revision = 0;
};
struct UserNames {
  std::vector<std::string> names;
};
struct RoleNames {
  std::vector<std::string> names;
};
struct Permissions {
  kv::Users::Role role;
};

// To etcd's clients, the member id 0 means none.
inline std::uint64_t member_id(NodeId node) {
  return node.value() + 1;
}
struct MemberList {
  std::vector<raft::Member> members;
  bool is_last_new = false;
};
struct MemberStatus {
  std::uint64_t store_bytes = 0;
  std::optional<NodeId> leader;
  Term term;
  Index commit;
  Index applied;
  bool is_learner = false;
  std::uint64_t store_bytes_max = 0;
  std::vector<kv::Alarm> alarms;
};
struct AlarmList {
  std::vector<kv::Alarm> alarms;
};
// The numbers are those of gRPC's health service.
enum class Serving : std::uint8_t { kYes = 1, kNo = 2, kUnknownService = 3 };
struct KeysHash {
  std::uint32_t hash = 0;
  kv::Revision compacted = 0;  // -1: nothing is compacted
  kv::Revision revision = 0;
};
struct SnapshotPart {
  SharedBytes bytes;
  std::uint64_t total = 0;
  std::uint64_t left = 0;     // after this part
  bool is_converted = false;  // by a SnapshotConverter; then `total` is not set
};

using ReplyBody =
    std::variant<Done, Executed, node::Answer, WatchCreated, WatchRefused, WatchEnded, WatchEvents,
                 WatchProgress, LeaseRenewed, LeaseInfo, LeaseList, Locked, Elected, CurrentLeader,
                 Token, AuthStatus, UserNames, RoleNames, Permissions, MemberList, MemberStatus,
                 AlarmList, KeysHash, SnapshotPart, Serving>;

struct Reply {
  kv::Revision revision = 0;
  ReplyBody body;
};

// A transport's side of one call. It may cancel the call from within these functions. None of them
// is called after the end or a cancel, but the service keeps the object while it works on the call.
class Responder {
 public:
  virtual ~Responder() = default;
  virtual void send(const Reply& reply) = 0;
  virtual void end(const Ending& ending) = 0;
  // Instead of end, from within Service::cancel.
  virtual void on_cancelled(Effect /*effect*/) {}
  // The credentials are checked. The name stays valid for the later calls of these functions.
  virtual void on_caller(std::string_view /*user*/, bool /*is_proved*/) {}
  // Comes before a write begins, and again if the write is refused.
  virtual void on_effect(Effect /*effect*/) {}
  // From now on the call waits for its client or for other clients, and not only for the node.
  virtual void on_long_lived() {}
  // The memory of the replies that wait for the client's window.
  virtual std::size_t unsent() const { return 0; }
};

}  // namespace vesper::service
