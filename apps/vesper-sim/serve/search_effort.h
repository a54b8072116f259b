// Measures what the runs of a search cost, to tell the user how the search could cover more.
#pragma once

#include <string>

#include "apps/vesper-sim/commands.h"
#include "sim/planner/planner.h"

namespace vesper::app {

class SearchEffort {
 public:
  SearchEffort();

  // A line that advises --jobs auto, if the runs mostly wait and pairs are left.
  std::string advice_on_jobs(const ServeCommand& command,
                             const sim::Planner::Coverage& coverage) const;

 private:
  double start_;
  double cpu_before_;
};

}  // namespace vesper::app
