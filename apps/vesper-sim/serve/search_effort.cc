#include "apps/vesper-sim/serve/search_effort.h"

#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/serve/pace.h"

namespace vesper::app {

namespace {

// A search that needs less than this share of one core mostly waits.
constexpr double kWaitingLoad = 0.5;
// A shorter search needs no advice.
constexpr double kMeasuredSeconds = 10;

}  // namespace

SearchEffort::SearchEffort() : start_(wall_seconds()), cpu_before_(cpu_seconds_of_children()) {}

std::string SearchEffort::advice_on_jobs(const ServeCommand& command,
                                         const sim::Planner::Coverage& coverage) const {
  if (command.port != 0 || command.adapts_jobs || coverage.is_exhausted ||
      wall_seconds() - start_ < kMeasuredSeconds ||
      cpu_seconds_of_children() - cpu_before_ >= kWaitingLoad * (wall_seconds() - start_))
    return {};
  return "note: the runs mostly wait. With --jobs auto, many copies of the command run at once\n";
}

}  // namespace vesper::app
