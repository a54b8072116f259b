// The faults that `vesper-sim serve` can plan, and the calls that each of them fits: only what
// could happen on etcd, and what a correct program can outlive. The planner (plan.h) combines them.
#pragma once

#include <span>

#include "sim/service/fault_model.h"
#include "sim/service/injector.h"

namespace vesper::sim {

// A call, and what came after it in the same run.
struct SeenCall : Target {
  bool has_keys = false;
  Duration time_left;  // of its test
  // The test still has work to do. Later it may wait for a result, and not for long.
  bool is_early = false;
  bool has_other_member = false;  // the program uses several

  bool is_watch() const { return method.starts_with("Watch"); }
  bool is_renewal() const { return method == "LeaseKeepAlive"; }
  bool is_steady() const { return method == "WatchEvents" || is_renewal(); }
};

// One way to disturb a call.
struct Move {
  enum class Harm : std::uint8_t {
    kNoError,
    kCall,     // one call fails
    kSession,  // a watch, a lease or a token is lost, so the program has to recover
    kLong,     // the same, and it costs many seconds
    kRare,     // few programs must survive it, so the user has to ask for it
  };
  Harm harm;
  // Nothing: it does not fit.
  std::optional<FaultChoice> (*fault_for)(const SeenCall&);
};

// The likeliest to show a bug is first.
std::span<const Move> all_moves();
// The place of the move that makes a call fail in a way that client libraries do not hide with a
// retry.
std::size_t failure_move(const Target& call);

// What the user allows the search to do. A test can narrow it through the control URL, and then
// each of its calls has Target::model.
struct AllowedFaults {
  FaultModel model;
  bool has_errors = true;  // false: calls only wait or lag

  // The move's fault for this call, shortened to the longest allowed one; nothing if the move does
  // not fit or is not allowed.
  std::optional<FaultChoice> choice(const Move& move, const SeenCall& call) const;
};

}  // namespace vesper::sim
