// The version that `vesperd --version`, /status and the first record of a recording show.
#pragma once

namespace vesper {

inline constexpr const char* kVesperVersion = "0.1.0";

// Ends the error for a data directory or a peer of format 1.
inline constexpr const char* kWayFromFormat1 =
    "; run `vesperctl backup` with the old programs, then `vesperctl restore` with the new ones";

}  // namespace vesper
