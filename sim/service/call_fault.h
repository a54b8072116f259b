// A fault that is aimed at a call, as a value. sim/service/injector.h carries it out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/time.h"
#include "core/service/status.h"

namespace vesper::sim {

// The names of etcd's RPCs. "Watch" is the creation of a watcher, "WatchEvents" a message with its
// events, and "LeaseKeepAlive" one renewal. The get and put of /request are "Range" and "Put".
inline constexpr std::string_view kCallMethods[] = {
    "Range",           "Put",         "DeleteRange", "Txn",         "Compact",
    "Watch",           "WatchEvents", "LeaseGrant",  "LeaseRevoke", "LeaseKeepAlive",
    "LeaseTimeToLive", "LeaseLeases", "Lock",        "Unlock",      "Campaign",
    "Proclaim",        "Resign",      "Leader",      "Observe",     "Authenticate",
    "MemberList",      "Status",      "Other"};

struct CallAim {
  std::string method;     // of kCallMethods; empty: any that the fault fits
  std::string key;        // a prefix of one of the call's keys
  std::uint64_t nth = 1;  // among the attempts that match, from the start of the run
  std::string client;     // empty: any
  std::string test;       // as a served program has named it; empty: any

  void keys(auto& visitor) {
    visitor.may("method", method);
    visitor.may("key", key);
    visitor.may("nth", nth);
    visitor.may("client", client);
    visitor.may("test", test);
  }
  bool operator==(const CallAim&) const = default;
};

// The errors of etcd that do not depend on what a request says.
enum class CallError : std::uint8_t {
  // After these, a write may have taken effect.
  kTimeout,
  kLeaderFailed,
  kConnectionLost,
  kStopped,
  // These are refusals.
  kNoLeader,
  kLeaderChanged,
  kTooManyRequests,
  kNoSpace,
  kInvalidToken,
};
inline constexpr std::string_view kCallErrorWords[] = {
    "timeout",        "leader_failed",     "connection_lost", "stopped",      "no_leader",
    "leader_changed", "too_many_requests", "no_space",        "invalid_token"};

struct CallFault {
  // In brackets: the length if none is given. "Long" is Target::lease_time and two seconds.
  enum class Kind : std::uint8_t {
    kLoseRequest,  // from here on the connection loses everything, and then it breaks [0]
    kLoseReply,    // the same, from the reply on [0]
    kSilence,      // as kLoseRequest [long]
    kReset,        // the request is sent, and then the connection breaks [0]
    kLateRequest,  // the connection breaks, and the request arrives later [2 revisions, or 1 s]
    // These four also withhold the client's keep-alives [long].
    kHoldRequest,         // the whole connection waits in both directions, from the request on
    kHoldReply,           // the same, from the reply on
    kStallRequest,        // only this call waits, so others can share its connection
    kStallReply,          // the same for its reply
    kWithholdKeepAlives,  // on all connections [until the leases have expired]
    kCompact,        // the watch or listing waits [300 ms], and what it needs next is compacted
    kError,          // the call gets an error, and has no effect [0]
    kErrorReply,     // it takes effect, and then gets an error [0]
    kEndLease,       // the client's leases are revoked, and the call waits so much longer [0]
    kLateWatch,      // the watcher starts when a write has passed, at the latest after [1 s]
    kLagMember,      // the call's member applies nothing before serializable reads [1 s]
    kCutMember,      // it loses the other members [20 s]
    kRestartMember,  // it stops gracefully, and is down [1 s]
    kOutage,         // all members crash, and are down [12 s]
    kRestore,        // all members return with a backup, and writes wait for [3 s]
  };
  Kind kind = Kind::kLoseReply;
  CallAim aim;
  std::optional<Duration> length;
  std::uint32_t line = 0;          // in its file, and no part of its value
  std::optional<CallError> error;  // of kError and kErrorReply; none: a timeout

  bool operator==(const CallFault& other) const {
    return kind == other.kind && aim == other.aim && length == other.length && error == other.error;
  }
};

// In scenario files, in the order of the kinds.
inline constexpr std::string_view kCallFaultWords[] = {
    "lose_request", "lose_reply", "silence",        "reset",       "late_request",
    "hold_request", "hold_reply", "stall_request",  "stall_reply", "withhold_keep_alives",
    "compact",      "error",      "error_reply",    "end_lease",   "late_watch",
    "lag_member",   "cut_member", "restart_member", "outage",      "restore"};

struct FiredFault {
  CallFault fault;  // hits the same call in another run
  Instant at;
  std::string sentence;  // "the reply to the second Txn on jobs/ was lost after its commit"
  std::string client;
  std::uint64_t call = 0;     // ClientCall::id
  Duration lasts;             // about
  bool is_idle = false;       // so far it has had no effect
  bool is_asked_for = false;  // at the control URL
};

bool fits(CallFault::Kind kind, std::string_view method);
// Also by its error, and by its aim.
bool fits(const CallFault& fault, std::string_view method);
service::RpcError error_of(const CallFault& fault);
// "the second Txn on jobs/"
std::string describe(const CallAim& aim);
// "lose_reply at the second Txn on jobs/"
std::string describe(const CallFault& fault);
// For FiredFault::sentence.
std::string tell_of(const CallFault& fault, Duration lasts, bool has_committed);

}  // namespace vesper::sim
