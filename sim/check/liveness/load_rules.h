// The two checkers that judge one leader and its members under load: load.h and stability.h. Each
// history has its own. Liveness tells them about the world while no other history runs.
#pragma once

#include "sim/check/liveness/load.h"
#include "sim/check/liveness/stability.h"
#include "sim/world/observers.h"

namespace vesper::sim {

struct LoadRules {
  // `demands_recovery`: see FinalSpec::recovery. `config` must outlive this object.
  LoadRules(const WorldConfig& config, bool demands_recovery, const Deadlines& deadlines)
      : load(config, deadlines), stability(config) {
    const Capacity capacity(config);
    if (!(capacity.is_limited() || demands_recovery) || !capacity.carries_heartbeats()) return;
    checks_load = deadlines.has(Deadline::kCatchUp) || deadlines.has(Deadline::kLoadLease);
    checks_stability = deadlines.has(Deadline::kStability);
  }

  Observers observers() {
    Observers all;
    if (checks_load) all.add(load);
    if (checks_stability) all.add(stability);
    return all;
  }
  // The checkers will not be told about the world for a while.
  void suspend(Instant at) {
    load.suspend(at);
    stability.suspend();
  }

  LoadChecker load;
  StabilityChecker stability;
  bool checks_load = false;
  bool checks_stability = false;
};

}  // namespace vesper::sim
