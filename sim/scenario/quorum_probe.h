// The end of a run that had a disaster: each quorum (sim/check/quorums.h) must take one more put,
// and all its members must apply it. progress_probe.h does that for a world with one cluster.
#pragma once

#include "sim/check/quorums.h"
#include "sim/scenario/progress_probe.h"

namespace vesper::sim {

// Of `probe`, it uses `step`, `bound` and `faults`. `step` must keep `quorums` up to date.
Probed probe_quorums(World& world, Crowd& crowd, const QuorumChecker& quorums,
                     const ProgressProbe& probe);

}  // namespace vesper::sim
