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
  // Each client counts in its element of `tallies`. Requires: the last phase has ended.
  void begin(Phase phase, std::vector<Tally>& tallies);
  // True once all clients have ended the phase.
  bool wait_until(Clock::time_point end);
  void wait();
  // For how long in this phase the busiest thread has not been waiting for the nodes.
  Clock::duration busy_time() const;

 private:
  class Thread;
  void leave();

  std::mutex mutex_;
  std::condition_variable left_;
  std::uint64_t working_ = 0;  // clients; guarded by mutex_
  std::vector<std::unique_ptr<Thread>> threads_;
};

}  // namespace vesper::ctl::bench
