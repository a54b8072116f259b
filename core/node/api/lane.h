// Frames to a peer travel in two lanes, each with its own queue and connection, so that heartbeats,
// votes, acknowledgements, read confirmations and keep-alives never wait behind data. A frame may
// overtake frames in the other lane.
#pragma once

#include <cstdint>

#include "core/base/bytes.h"

namespace vesper::node {

enum class Lane : std::uint8_t { kControl, kBulk };

// Returns kBulk for AppendRequest, SnapshotRequest, Forward and the pings that test the bulk lane.
// An AppendRequest without entries is bulk too, because it asks whether earlier entries have
// arrived, and so must not overtake them. `frame` need not be valid.
Lane lane_of(ByteView frame);

}  // namespace vesper::node
