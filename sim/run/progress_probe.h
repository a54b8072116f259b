// Tests whether each cluster still works at the end of a run. If a quorum is up and connected, it
// must have a leader, and all nodes that the leader reaches must get its state without a further
// write. Then it must accept a put, return the value to a get, and agree again. If a cluster does
// not work, faults must explain it (blame.h).
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "sim/check/liveness/liveness.h"
#include "sim/clients/crowd.h"
#include "sim/faults/values.h"
#include "sim/world/world.h"

namespace vesper::sim {

struct ProgressProbe {
  // Runs one event. Returns false if a check failed and the run is over.
  std::function<bool()> step;
  // The timeout of each request, and how long the probe waits while no node applies more entries.
  Duration bound;
  const Liveness& liveness;        // which `step` keeps up to date
  mutable std::uint64_t puts = 0;  // numbers the values, because each must be unique in a run
};

// A deadline that moves while the nodes apply entries or store a snapshot.
class Patience {
 public:
  Patience(const World& world, Duration bound);
  // Call it before each event. Returns true if that event would come too late.
  bool is_over();

 private:
  const World& world_;
  const Duration time_;
  const Instant last_end_;
  Instant end_;
  std::uint64_t applied_;
  std::set<std::uint64_t> incoming_;  // hashes of the parts of snapshots that have arrived
};

struct Probed {
  // What still fails when the time is over; nothing if all is well or faults explain it.
  std::optional<std::string> missing;
  // Why the cluster cannot work, if faults explain it (Blame::text); otherwise empty.
  std::string stuck;
};

// Stops the clients first and lets their operations end. If another check fails meanwhile, nothing
// is reported as missing.
Probed probe_progress(World& world, Crowd& crowd, const ProgressProbe& probe);

}  // namespace vesper::sim
