// Executes simulated runs in separate processes. So a run that aborts (a failed check of the
// program) is one failed run and does not end the search, and sim needs no threads. The parent gets
// the results in the order of the items, whatever the number of processes.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "apps/vesper-sim/watch.h"
#include "sim/run/runner.h"

namespace vesper::app {

struct JobsOptions {
  std::size_t items = 0;
  std::size_t processes = 1;
  // Optional. Called in the parent several times a second, also while no result arrives.
  std::function<void()> on_wait;
  // Optional. Once it is true, the runs in progress are killed, as after an interrupt.
  std::function<bool()> is_time_over;
};
using RunItem = std::function<sim::RunResult(std::size_t item, LastEvent& last)>;
// Called in the parent, in the order of the items. False: stop.
using TakeResult = std::function<bool(std::size_t item, const sim::RunResult& result)>;

// Writes all of `text`, with several calls if necessary. False: it failed. Allocates nothing.
bool write_all(int file, std::string_view text);

// The violation of a run that aborts is "check", of one that never ends "hang", and of one that
// ends its process in another way "crash". A run that lacks memory is_undecided.
// Once is_interrupted() (interrupt.h), it kills the workers and returns. The results that were
// taken until then are those of the first items, without a gap.
void run_jobs(const JobsOptions& options, const RunItem& run, const TakeResult& take);

}  // namespace vesper::app
