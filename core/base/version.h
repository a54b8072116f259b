// The release, and the versions of what it stores and sends (core/FORMATS.md).
#pragma once

#include "core/base/types.h"

namespace vesper {

// What `--version`, /status and the first record of a recording show.
inline constexpr const char* kVesperVersion = "0.8.0";

// Names a set of commands, frames and file layouts. A cluster uses a set only after its version was
// raised to it, and so only if every member reads it.
using ClusterVersion = StrongId<struct ClusterVersionTag, std::uint32_t>;
inline constexpr ClusterVersion kVersion5{5};
inline constexpr ClusterVersion kVersion6{6};
inline constexpr ClusterVersion kVersion7{7};
// The lowest version at which this program serves clients and talks to peers. Data of a lower
// version is migrated to this one (core/migration/versions.h).
inline constexpr ClusterVersion kOldestLiveVersion = kVersion5;
// The highest that this program reads.
inline constexpr ClusterVersion kNewestVersion = kVersion7;

}  // namespace vesper
