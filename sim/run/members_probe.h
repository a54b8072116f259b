// Demands at the end of a run that the members settle: an operator's change completes, and a member
// that has lost its data is replaced. The clients have stopped by then, so no load is an excuse.
#pragma once

#include "sim/clients/operator.h"
#include "sim/run/progress_probe.h"

namespace vesper::sim {

// Whether a change or a replacement is unfinished, with or without a hindrance.
bool are_members_in_flux(const World& world, const Operator& admin);
// Describes a change or a replacement that is unfinished although nothing hinders it, or nullptr.
const char* unsettled_members(const World& world, const Operator& admin);
// Waits for the members to settle while the nodes make progress. Returns what remains unsettled.
const char* probe_members(World& world, Operator& admin, const ProgressProbe& probe);

}  // namespace vesper::sim
