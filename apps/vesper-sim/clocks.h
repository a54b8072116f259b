// The real clocks with which vesper-sim measures its own work. No simulated run reads them.
#pragma once

namespace vesper::app {

// Seconds on a monotonic clock.
double wall_seconds();
// The CPU time of this process. On a busy machine it is more useful than wall time.
double cpu_seconds();

}  // namespace vesper::app
