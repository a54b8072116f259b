// Wakes a waiting thread with one system call on each side. A condition variable needs a third one
// for its mutex, and std::counting_semaphore spins before it sleeps.
#pragma once

#include <semaphore.h>

#include <chrono>

namespace vesper::net {

class Semaphore {
 public:
  Semaphore() { ::sem_init(&count_, 0, 0); }
  ~Semaphore() { ::sem_destroy(&count_); }
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

  void release() { ::sem_post(&count_); }
  // acquire() and acquire_until() return false if a signal, or the deadline, has ended the wait.
  bool acquire() { return ::sem_wait(&count_) == 0; }
  bool acquire_until(std::chrono::steady_clock::time_point deadline) {
    const std::chrono::nanoseconds time = deadline.time_since_epoch();
    const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
    const timespec until{seconds.count(), (time - seconds).count()};
    return ::sem_clockwait(&count_, CLOCK_MONOTONIC, &until) == 0;
  }

 private:
  sem_t count_{};
};

}  // namespace vesper::net
