// Tests whether each cluster still works at the end of a run. If a quorum is up and connected, it
// must have a leader, and all nodes that the leader reaches must get its state without a further
// write. Then it must accept a put, return the value to a get, and agree again. If a cluster does
// not work, faults must explain it (blame.h).
#pragma once

#include <functional>
#include <optional>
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
  const Liveness& liveness;  // which `step` keeps up to date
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
