// Frames to a peer travel in two lanes, each with its own queue and connection, so that heartbeats,
// votes, acknowledgements, read confirmations and keep-alives never wait behind data. A frame may
// overtake those of the other lane.
#pragma once

#include <cstdint>

#include "core/base/bytes.h"

namespace vesper::node {

enum class Lane : std::uint8_t { kControl, kBulk };

// Bulk: AppendRequest, SnapshotRequest, Forward and the pings for this lane. That includes an
// AppendRequest without entries, which asks about the ones before it. Any bytes are allowed.
Lane lane_of(ByteView frame);

}  // namespace vesper::node
