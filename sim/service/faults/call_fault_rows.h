// One row for each kind of CallFault. What a kind does to a connection is in connection_faults.cc,
// and what it does to the members is in injector.cc. The compiler demands a new kind's row here,
// its case in Connection::strike, and its sentence in tell_of.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "sim/service/faults/call_fault.h"

namespace vesper::sim {

namespace call_faults {

// The methods (kCallMethods) that a fault can hit.
enum class Fits : std::uint8_t {
  kAll,
  kRequests,     // all that the client sends, which excludes WatchEvents
  kSingleCalls,  // all except the messages on the streams of watches and keep-alives
  kHistory,      // Range, Watch and WatchEvents, which a compaction can affect
  kWatch,
  kRange,
};

// The default of CallFault::length.
struct UsualLength {
  Duration fixed;
  bool adds_lease_time = false;

  // Pass the call's Target::lease_time.
  constexpr Duration with(Duration lease_time) const {
    return adds_lease_time ? fixed + lease_time : fixed;
  }
};
constexpr UsualLength seconds(std::int64_t count) {
  return {Duration::seconds(count)};
}
constexpr UsualLength milliseconds(std::int64_t count) {
  return {Duration::milliseconds(count)};
}
inline constexpr UsualLength kNoTime{};
inline constexpr UsualLength kLeaseTime{Duration(), true};
// The fault outlasts the lease's TTL, so that the lease is revoked and a rival can act.
inline constexpr UsualLength kPastLease{Duration::seconds(2), true};

// Whether the fault begins before the member gets the request, or when the member sends its reply.
// waits_for_reply in connection_faults.cc has the exceptions for single methods.
enum class At : std::uint8_t { kRequest, kReply };

// Who has to wait while the fault lasts.
enum class Delays : std::uint8_t {
  kNobody,
  kClient,
  kClientAndLeases,  // the fault also withholds the client's keep-alives
  kMembers,          // afterwards, the client still has to find a leader and to reconnect
};

// Whether a move of `vesper-sim serve` (sim/serve/moves.cc) plans the fault. Users aim the other
// faults themselves.
enum class Search : std::uint8_t { kPlans, kSkips };

struct Row {
  constexpr Row() = default;
  constexpr Row(std::string_view name, Fits methods, UsualLength length, At moment, Delays whom,
                Search planning)
      : word(name),
        fits(methods),
        usual_length(length),
        at(moment),
        delays(whom),
        search(planning) {}

  std::string_view word;  // in scenario files and fault models
  Fits fits = Fits::kAll;
  UsualLength usual_length;
  At at = At::kRequest;
  Delays delays = Delays::kNobody;
  Search search = Search::kSkips;
};

// For a number beyond the last kind, the row has an empty word.
constexpr Row row_of(CallFault::Kind kind) {
  using enum CallFault::Kind;
  // clang-format off
  switch (kind) {
    case kLoseRequest:
      return {"lose_request", Fits::kRequests, kNoTime,
              At::kRequest, Delays::kClient, Search::kPlans};
    case kLoseReply:
      return {"lose_reply", Fits::kAll, kNoTime,
              At::kReply, Delays::kClient, Search::kPlans};
    case kSilence:
      return {"silence", Fits::kAll, kPastLease,
              At::kRequest, Delays::kClient, Search::kPlans};
    case kReset:
      return {"reset", Fits::kAll, kNoTime,
              At::kRequest, Delays::kClient, Search::kSkips};
    case kLateRequest:
      return {"late_request", Fits::kSingleCalls, seconds(1),
              At::kRequest, Delays::kClient, Search::kPlans};
    case kHoldRequest:
      return {"hold_request", Fits::kRequests, kPastLease,
              At::kRequest, Delays::kClientAndLeases, Search::kSkips};
    case kHoldReply:
      return {"hold_reply", Fits::kAll, kPastLease,
              At::kReply, Delays::kClientAndLeases, Search::kSkips};
    case kStallRequest:
      return {"stall_request", Fits::kRequests, kPastLease,
              At::kRequest, Delays::kClientAndLeases, Search::kPlans};
    case kStallReply:
      return {"stall_reply", Fits::kAll, kPastLease,
              At::kReply, Delays::kClientAndLeases, Search::kPlans};
    case kWithholdKeepAlives:
      return {"withhold_keep_alives", Fits::kAll, kLeaseTime,
              At::kRequest, Delays::kClient, Search::kPlans};
    case kCompact:
      return {"compact", Fits::kHistory, milliseconds(300),
              At::kRequest, Delays::kClient, Search::kPlans};
    case kError:
      return {"error", Fits::kAll, kNoTime,
              At::kRequest, Delays::kClient, Search::kPlans};
    case kErrorReply:
      return {"error_reply", Fits::kSingleCalls, kNoTime,
              At::kReply, Delays::kClient, Search::kPlans};
    case kEndLease:
      return {"end_lease", Fits::kAll, kNoTime,
              At::kRequest, Delays::kClient, Search::kPlans};
    case kLateWatch:
      return {"late_watch", Fits::kWatch, seconds(1),
              At::kRequest, Delays::kClient, Search::kPlans};
    case kLagMember:
      return {"lag_member", Fits::kRange, seconds(1),
              At::kRequest, Delays::kNobody, Search::kPlans};
    case kCutMember:
      return {"cut_member", Fits::kAll, seconds(20),
              At::kRequest, Delays::kMembers, Search::kPlans};
    case kRestartMember:
      return {"restart_member", Fits::kAll, seconds(1),
              At::kRequest, Delays::kMembers, Search::kPlans};
    case kOutage:
      return {"outage", Fits::kAll, seconds(12),
              At::kRequest, Delays::kMembers, Search::kPlans};
    case kRestore:
      return {"restore", Fits::kAll, seconds(3),
              At::kRequest, Delays::kClient, Search::kPlans};
  }
  // clang-format on
  return {};
}

}  // namespace call_faults

using call_faults::row_of;

inline constexpr std::size_t kCallFaultKinds = [] {
  std::size_t count = 0;
  while (!row_of(static_cast<CallFault::Kind>(count)).word.empty()) ++count;
  return count;
}();

// The words of the rows, in the order of CallFault::Kind.
inline constexpr auto kCallFaultWords = [] {
  std::array<std::string_view, kCallFaultKinds> words;
  for (std::size_t i = 0; i < words.size(); ++i)
    words[i] = row_of(static_cast<CallFault::Kind>(i)).word;
  return words;
}();

}  // namespace vesper::sim
