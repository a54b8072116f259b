// The release, and the versions of what it stores and sends (core/FORMATS.md).
#pragma once

#include "core/base/types.h"

namespace vesper {

// What `--version`, /status and the first record of a recording show.
inline constexpr const char* kVesperVersion = "0.7.0";

// Names a set of commands, frames and file layouts. A cluster uses a set only after its version was
// raised to it, and so only if every member reads it.
using ClusterVersion = StrongId<struct ClusterVersionTag, std::uint32_t>;
// Keys have no revisions. Its data directories are migrated at start-up.
inline constexpr ClusterVersion kVersion1{1};
// Its programs tell no version, and skip entries that they do not know.
inline constexpr ClusterVersion kVersion2{2};
// Frames name their version, and the log tells every torn write from damage.
inline constexpr ClusterVersion kVersion3{3};
// The log has the commit index, every put carries the quota, and a restored cluster has a lineage.
inline constexpr ClusterVersion kVersion4{4};
// A put in a transaction can have a JSON value.
inline constexpr ClusterVersion kVersion5{5};
// The highest that this program reads.
inline constexpr ClusterVersion kNewestVersion = kVersion5;

// Ends the error for a peer of format 1.
inline constexpr const char* kWayFromFormat1 =
    "; stop all nodes, then start each with this program on its data directory";

}  // namespace vesper
