// Which faults `vesper-sim serve` tries at which calls: only what could happen on etcd, and what a
// correct program can outlive.
#pragma once

#include <span>

#include "sim/service/injector.h"

namespace vesper::sim {

// A call, and what came after it in the run without faults.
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

struct Recipe {
  enum class Harm : std::uint8_t {
    kNoError,
    kCall,     // one call fails
    kSession,  // a watch or a lease is lost, so the program has to recover
    kLong,     // the same, and it costs many seconds
  };
  Harm harm;
  // Nothing: it does not fit.
  std::optional<FaultChoice> (*fault_for)(const SeenCall&);
};

// The likeliest to show a bug is first.
std::span<const Recipe> all_recipes();
// Makes the call fail in a way that client libraries do not hide with a retry.
FaultChoice failure_of(const Target& call);

}  // namespace vesper::sim
