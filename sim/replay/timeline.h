// Draws the recordings of real nodes as one picture (sim/picture/picture.h). It replays all of them
// side by side, in the order of their aligned clocks. A node waits for a frame until the sender has
// sent it, so no frame arrives before it is sent, whatever the clocks say.
#pragma once

#include <span>
#include <string>

#include "sim/replay/replay.h"
#include "sim/replay/surroundings.h"

namespace vesper::sim {

// The two functions below return a picture's JSON. The recordings may come in any order. A picture
// leaves out a recording that cannot be replayed, and the rest of one that differs or is damaged.

// The clients' operations are the recorded requests, and the faults are a diagnosis (diagnosis.h).
std::string picture_of_recordings(std::span<const ByteView> recordings, ReplayOptions options,
                                  std::string_view name, const RunResult& result);
// The operations and the faults come from `around`. Only stalls come from the recordings.
std::string picture_of_real_run(std::span<const ByteView> recordings, ReplayOptions options,
                                const Surroundings& around);

}  // namespace vesper::sim
