// Runs the clients of vesperctl bench on a few event loops.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "apps/vesperctl/bench/bench_worker.h"
#include "core/base/result.h"

namespace vesper::ctl::bench {

class Crew {
 public:
  explicit Crew(Run& run);
  ~Crew();

  // Errors: kIo.
  Status start();
  // Starts a phase. Client i records its results in tallies[i].
  // Requires: the previous phase has ended.
  void begin(Phase phase, std::vector<Tally>& tallies);
  // Waits until all clients have finished the phase. Returns false if `end` comes first.
  bool wait_until(Clock::time_point end);
  void wait();
  // The time that the busiest thread has spent working in this phase, rather than waiting for
  // nodes.
  Clock::duration busy_time() const;

 private:
  class Thread;
  void leave();

  std::mutex mutex_;
  std::condition_variable left_;
  std::uint64_t working_ = 0;  // the number of clients still in the phase; guarded by mutex_
  std::vector<std::unique_ptr<Thread>> threads_;
};

}  // namespace vesper::ctl::bench
