// A fault that is aimed at a call, as a value. sim/service/injector.h carries it out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/time.h"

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

  void keys(auto& visitor) {
    visitor.may("method", method);
    visitor.may("key", key);
    visitor.may("nth", nth);
    visitor.may("client", client);
  }
  bool operator==(const CallAim&) const = default;
};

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
    kCompact,             // the watch is interrupted [300 ms], and what it needs is compacted
  };
  Kind kind = Kind::kLoseReply;
  CallAim aim;
  std::optional<Duration> length;
  std::uint32_t line = 0;  // in its file, and no part of its value

  bool operator==(const CallFault& other) const {
    return kind == other.kind && aim == other.aim && length == other.length;
  }
};

// In scenario files, in the order of the kinds.
inline constexpr std::string_view kCallFaultWords[] = {
    "lose_request", "lose_reply",           "silence",    "reset",
    "late_request", "hold_request",         "hold_reply", "stall_request",
    "stall_reply",  "withhold_keep_alives", "compact"};

struct FiredFault {
  CallFault fault;  // hits the same call in another run
  Instant at;
  std::string sentence;  // "the reply to the second Txn on jobs/ was lost after its commit"
  std::string client;
  std::uint64_t call = 0;  // ClientCall::id
  Duration lasts;          // about
};

bool fits(CallFault::Kind kind, std::string_view method);
// "the second Txn on jobs/"
std::string describe(const CallAim& aim);
// "lose_reply at the second Txn on jobs/"
std::string describe(const CallFault& fault);
// For FiredFault::sentence.
std::string tell_of(const CallFault& fault, Duration lasts, bool has_committed);

}  // namespace vesper::sim
