// Relates the recordings of several lives to each other: finds both ends of each frame, and puts
// the readings of all clocks on one scale. A time line (timeline.h) calls it.
#pragma once

#include <span>

#include "sim/replay/survey.h"

namespace vesper::sim {

// Sets FrameEnd::life and FrameEnd::other, and shifts Survey::steps. Time 0 is the first step of
// all, or `origin`, which says that all lives have read the same clock.
//
// The wall clocks give a first estimate. A life's times are changed further only if a frame would
// arrive before it is sent, so lives on one machine keep their true distances. With drifting
// clocks, a frame may still arrive slightly too early, and the caller must delay it.
// Requires: each life has a step. The lives must not move afterwards.
void align(std::span<Survey> lives, std::optional<Instant> origin = std::nullopt);

}  // namespace vesper::sim
