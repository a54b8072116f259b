// The replies that the service sends to clients. requests.h names the reply to each request.
#pragma once

#include <span>

#include "core/base/large_variant.h"
#include "core/service/requests.h"
#include "core/service/status.h"
#include "core/service/unread_events.h"
#include "core/store/alarms.h"
#include "core/store/users.h"

namespace vesper::service {

struct Done {
  bool is_noop = false;  // an Unlock or Resign has found no key to delete
};
struct Executed {
  std::shared_ptr<kv::Outcome> outcome;  // the receiver may move records out of it
  bool may_read = true;                  // false: the caller of a single put may not read its key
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
  kv::Revision compacted = 0;  // not 0 if compaction may have removed the watcher's next events
  std::string reason;          // not empty if the watcher's user lacks the rights
};
// After a WatchEvents or a WatchProgress, the watcher has all its events up to Reply::revision.
struct WatchEvents {
  node::WatchId id = 0;
  node::Polled owner;  // keeps `events` alive
  std::span<const kv::Event> events;
  std::uint64_t memory = 0;
  bool is_fragment = false;  // the next message continues this one
  // Null if the events are small. Otherwise a transport keeps `unread` instead of `events`, and
  // reads the events from it when it can send them. Messages that share one UnreadEvents must read
  // from it in order.
  std::shared_ptr<UnreadEvents> unread;
};
struct WatchProgress {
  node::WatchId id = kAllWatchers;
};

struct LeaseRenewed {
  kv::LeaseId lease = 0;
  std::int64_t seconds = 0;  // 0: there is no such lease
};
struct KeyRenewed {
  enum class Verdict : std::uint8_t { kRenewed, kNoKey, kNoExpiry, kOtherRevision };
  Verdict verdict = Verdict::kRenewed;
  std::int64_t seconds = 0;  // that the key now has to live
};
using Records = std::shared_ptr<const std::vector<kv::Record>>;
struct LeaseInfo {
  kv::LeaseId lease = 0;
  node::LeaseTime time;
  Records keys;  // may be null
};
struct LeaseList {
  Records leases;  // kv::lease_in decodes each record
};

// In Locked and Elected, `is_noop` means that the caller had already won, and nothing was written.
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

using kv::member_id;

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
  std::uint64_t left = 0;     // the bytes that follow this part
  bool is_converted = false;  // a SnapshotConverter made the bytes; then `total` is not set
};

struct ReplyBody final
    : std::variant<Done, Executed, node::Answer, WatchCreated, WatchRefused, WatchEnded,
                   WatchEvents, WatchProgress, LeaseRenewed, LeaseInfo, LeaseList, Locked, Elected,
                   CurrentLeader, Token, AuthStatus, UserNames, RoleNames, Permissions, MemberList,
                   MemberStatus, AlarmList, KeysHash, SnapshotPart, Serving, KeyRenewed> {
  ReplyBody() = default;
  VESPER_LARGE_VARIANT(ReplyBody);
};

struct Reply {
  kv::Revision revision = 0;
  ReplyBody body;
};

// A transport's side of one call. The transport may cancel the call from within these functions. No
// function is called after `end` or `on_cancelled`, but the service keeps the object until its own
// work on the call is done.
class Responder {
 public:
  virtual ~Responder() = default;
  virtual void send(const Reply& reply) = 0;
  virtual void end(const Ending& ending) = 0;
  // Called instead of `end`, from within Service::cancel.
  virtual void on_cancelled(Effect /*effect*/) {}
  // Called when the credentials have been checked. `user` stays valid during all later calls to
  // this object.
  virtual void on_caller(std::string_view /*user*/, bool /*is_proved*/) {}
  // Called before a write begins, and again if the write is refused.
  virtual void on_effect(Effect /*effect*/) {}
  // From now on the call waits for its client or for other clients, and not only for the node.
  virtual void on_long_lived() {}
  // The memory of the replies that wait for room in the client's flow-control window.
  virtual std::size_t unsent() const { return 0; }
};

}  // namespace vesper::service
