// Tests whether the cluster still works at the end of a run. If a majority is up and connected, it
// must have a leader that accepts a put and returns the value to a get, and all nodes that the
// leader reaches must get the same state. All this must happen within a limit of virtual time. If
// the cluster does not work, faults must explain it (blame.h).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "sim/clients/crowd.h"
#include "sim/faults/values.h"
#include "sim/scenario/blame.h"
#include "sim/world/world.h"

namespace vesper::sim {

struct ProgressProbe {
  // Runs one event. Returns false if a check failed and the run is over.
  std::function<bool()> step;
  // The timeout of each request, and how long the probe waits while no node applies more entries.
  Duration bound;
  // Whether a missing majority is always a failure (FaultBudget::must_work).
  bool must_work = false;
  const FaultLedger* faults = nullptr;
};

struct Probed {
  // What still fails when the time is over; nothing if all is well or faults explain it.
  std::optional<std::string> missing;
  // Why the cluster cannot work, if faults explain it (Blame::text); otherwise empty.
  std::string stuck;
};

// The probe's put may be refused then. The model of the store judges each refusal.
bool is_over_quota(const node::Node& leader);

// Stops the clients first and lets their operations end. If another check fails meanwhile, nothing
// is reported as missing.
Probed probe_progress(World& world, Crowd& crowd, const ProgressProbe& probe);

}  // namespace vesper::sim
