// Measures what the runs of a search cost, to tell the user how the search could cover more.
#pragma once

#include <cstdint>
#include <string>

#include "apps/vesper-sim/commands.h"
#include "sim/planner/planner.h"

namespace vesper::app {

class SearchEffort {
 public:
  // `tried`: the pairs that earlier searches have tried.
  explicit SearchEffort(std::size_t tried);

  void add_run(double seconds);
  // A line that names a number for --jobs, if the runs mostly wait and pairs are left.
  std::string advice_on_jobs(const ServeCommand& command,
                             const sim::Planner::Coverage& coverage) const;

 private:
  std::size_t tried_before_;
  double start_;
  double cpu_before_;
  double run_seconds_ = 0;  // of all runs together
};

}  // namespace vesper::app
