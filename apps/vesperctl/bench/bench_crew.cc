#include "apps/vesperctl/bench/bench_crew.h"

#include <sched.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <utility>

#include "net/loop/event_loop.h"

namespace vesper::ctl::bench {

namespace {

constexpr std::uint64_t kThreadsMax = 16;
// Timeouts and pauses are checked at this interval, which is cheaper than a timer for each request.
constexpr std::chrono::milliseconds kTick{5};

std::uint64_t usable_cores() {
  cpu_set_t cores;
  // The call fails on a machine with more than the 1024 CPUs that a cpu_set_t can hold.
  if (::sched_getaffinity(0, sizeof cores, &cores) != 0) return kThreadsMax;
  return static_cast<std::uint64_t>(CPU_COUNT(&cores));
}

}  // namespace

class Crew::Thread final : private net::Reactor::User {
 public:
  Thread() { loop_.add(*this); }
  ~Thread() override { loop_.stop(); }

  void add(Run& run, std::uint64_t number, std::function<void()> on_end) {
    workers_.emplace_back(run, number, context_, std::move(on_end));
  }
  Status start() { return loop_.start(); }
  void begin(Phase phase, std::vector<Tally>& tallies) {
    loop_.post([this, phase, &tallies] {
      busy_time_ = Clock::duration::zero();
      for (Worker& worker : workers_) worker.begin(phase, tallies[worker.number()]);
    });
  }
  Clock::duration busy_time() const { return busy_time_; }

 private:
  void end_round() override {
    const Clock::time_point began = loop_.now();
    if (began >= next_tick_) {
      next_tick_ = began + kTick;
      for (Worker& worker : workers_) worker.tick(began);
    }
    busy_time_ = busy_time() + (loop_.read_clock() - began);
  }
  net::LoopTime next_deadline() const override { return next_tick_; }
  void on_stop() override {}

  net::EventLoop loop_;
  AsyncApi::Context context_{loop_};
  std::deque<Worker> workers_;
  Clock::time_point next_tick_;
  std::atomic<Clock::duration> busy_time_{};  // only the loop's thread writes it
};

Crew::Crew(Run& run) : threads_(std::min({run.options.clients, usable_cores(), kThreadsMax})) {
  for (auto& thread : threads_) thread = std::make_unique<Thread>();
  for (std::uint64_t i = 0; i < run.options.clients; ++i)
    threads_[i % threads_.size()]->add(run, i, [this] { leave(); });
}

Crew::~Crew() = default;

Status Crew::start() {
  for (const auto& thread : threads_) VESPER_TRY(thread->start());
  return {};
}

void Crew::begin(Phase phase, std::vector<Tally>& tallies) {
  const std::lock_guard lock(mutex_);
  VESPER_CHECK(working_ == 0);
  working_ = tallies.size();
  for (const auto& thread : threads_) thread->begin(phase, tallies);
}

bool Crew::wait_until(Clock::time_point end) {
  std::unique_lock lock(mutex_);
  return left_.wait_until(lock, end, [this] { return working_ == 0; });
}

void Crew::wait() {
  std::unique_lock lock(mutex_);
  left_.wait(lock, [this] { return working_ == 0; });
}

Clock::duration Crew::busy_time() const {
  Clock::duration most{};
  for (const auto& thread : threads_) most = std::max(most, thread->busy_time());
  return most;
}

void Crew::leave() {
  const std::lock_guard lock(mutex_);
  if (--working_ == 0) left_.notify_one();
}

}  // namespace vesper::ctl::bench
