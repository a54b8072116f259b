// The history of client operations, which must be linearizable. HistoryChecker (history_checker.h)
// checks the history of a simulation while it runs. Histories of real clusters come as text
// (vesperctl bench --history), one JSON object per line, in any order:
//
//   {"client":3,"op":"put","key":"k1","value":"\"c3.1\"","start":1200,"end":5300,"outcome":"ok"}
//
//   client   the client's number; a client has one operation at a time
//   op       "put" or "get"
//   value    put: its JSON text, as a string; get with outcome "ok": the returned text, or null if
//            the key is absent
//   start    when the request was sent, in nanoseconds; all clients use the same clock
//   end      when the answer arrived; for "unknown", when the client stopped waiting
//   outcome  "ok"; "fail": can never take effect; "unknown": a put that may take effect at any time
//            after its start, or never
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "sim/world/observer.h"

namespace vesper::sim {

enum class HistoryOutcome : std::uint8_t { kOk, kFail, kUnknown };

struct HistoryOperation {
  std::uint64_t client = 0;
  OperationKind kind = OperationKind::kGet;
  std::string key;
  // The value that was written or returned; nullopt if a get found no value.
  std::optional<std::string> value;
  Instant start;
  Instant end;
  HistoryOutcome outcome = HistoryOutcome::kUnknown;
  OperationId id;  // only in a simulation
  bool operator==(const HistoryOperation&) const = default;
};

// A deque: a long history grows without copying.
using History = std::deque<HistoryOperation>;

// Errors: kInvalid, with the line number (from 1) and the reason.
Result<History> parse_history(std::string_view text);
std::string history_text(const History& history);
std::string describe(const HistoryOperation& operation);
HistoryOutcome outcome_of(const node::Answer& answer);

// True if the operation took effect, or may do so.
bool takes_effect(const HistoryOperation& operation);
// The last instant at which it can take effect; Instant::never() if there is no limit.
Instant end_of(const HistoryOperation& operation);

}  // namespace vesper::sim
