#include "apps/vesper-sim/serve/search_effort.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <cmath>

#include "apps/vesper-sim/clocks.h"
#include "apps/vesperd/cgroup.h"

namespace vesper::app {

namespace {

// A run that needs less than this share of one core mostly waits.
constexpr double kWaitingLoad = 0.5;
// The share of the cores that the advised runs may take. On a busier machine, tests time out.
constexpr double kAdvisedLoad = 0.7;
constexpr double kJobsAdvisedMost = 32;
// A shorter search has too few runs to estimate the rest of the plan.
constexpr double kMeasuredSeconds = 10;

// Of the commands and the simulated clusters that have ended.
double cpu_seconds_of_children() {
  rusage usage{};
  getrusage(RUSAGE_CHILDREN, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

}  // namespace

SearchEffort::SearchEffort(std::size_t tried)
    : tried_before_(tried), start_(wall_seconds()), cpu_before_(cpu_seconds_of_children()) {}

void SearchEffort::add_run(double seconds) {
  run_seconds_ += seconds;
}

std::string SearchEffort::advice_on_jobs(const ServeCommand& command,
                                         const sim::Planner::Coverage& coverage) const {
  const double wall = wall_seconds() - start_;
  if (command.port != 0 || coverage.is_exhausted || coverage.tried <= tried_before_ ||
      wall < kMeasuredSeconds)
    return {};
  const double load = std::max((cpu_seconds_of_children() - cpu_before_) / run_seconds_, 0.01);
  const double whole_plan = run_seconds_ * static_cast<double>(coverage.pairs - tried_before_) /
                            static_cast<double>(coverage.tried - tried_before_);
  const auto cores = static_cast<double>(std::max<std::uint64_t>(usable_cores(), 1));
  const double jobs = std::min(
      {std::ceil(whole_plan / wall), std::floor(cores * kAdvisedLoad / load), kJobsAdvisedMost});
  if (load >= kWaitingLoad || jobs <= static_cast<double>(command.jobs)) return {};
  return fmt::format(
      "note: the runs mostly wait. With --jobs {:.0f}, the known pairs would take about {:.0f} s. "
      "Copies of the command must then run at once, so they may share no port, file or container\n",
      jobs, whole_plan / jobs);
}

}  // namespace vesper::app
