#include "apps/vesperd/loop_watchdog.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <ctime>
#include <functional>
#include <future>

#include "apps/vesperd/stop.h"
#include "tests/net/death.h"

namespace vesper::net_test::loop_watchdog_test {

namespace {

using std::chrono::milliseconds;

constexpr StallDetector::Limits kLimits{.deadlocked_samples = 20, .cpu_time = milliseconds(50)};

// An event loop that a task can block until the test ends: by spinning, by waiting for a lock, or
// by waiting in read().
class HeldLoop {
 public:
  HeldLoop() {
    REQUIRE(::pipe(pipe_.data()) == 0);
    REQUIRE(loop.start().ok());
  }
  ~HeldLoop() {
    is_over_ = true;
    over_.set_value();
    ::close(pipe_[1]);
    loop.stop();
    ::close(pipe_[0]);
  }

  // Returns when the task has begun.
  void run(std::function<void()> task) {
    loop.post([this, held = std::move(task)] {
      has_begun_ = true;
      held();
    });
    while (!has_begun_) std::this_thread::yield();
  }
  void spin() const {
    while (!is_over_) std::this_thread::yield();
  }
  void wait_for_lock() const { is_released_.wait(); }
  void wait_for_disk() const {
    char byte = 0;
    [[maybe_unused]] const ssize_t count = ::read(pipe_[0], &byte, 1);
  }

  Stall stall() {
    while (true) {
      if (const auto found = sample()) return *found;
    }
  }
  bool stalls_within(int samples) {
    for (int i = 0; i < samples; ++i) {
      if (sample()) return true;
    }
    return false;
  }
  bool stalls_within(milliseconds cpu_time) {
    const std::clock_t end = std::clock() + cpu_time.count() * (CLOCKS_PER_SEC / 1000);
    while (std::clock() < end) {
      if (sample()) return true;
    }
    return false;
  }

  net::EventLoop loop;

 private:
  std::optional<Stall> sample() {
    std::this_thread::sleep_for(milliseconds(1));
    return detector_.sample();
  }

  StallDetector detector_{loop, kLimits};
  std::array<int, 2> pipe_{};
  std::atomic<bool> has_begun_{false};
  std::atomic<bool> is_over_{false};
  std::promise<void> over_;
  std::future<void> is_released_ = over_.get_future();
};

}  // namespace

TEST_SUITE_BEGIN("loop_watchdog");

TEST_CASE("a loop that waits for a lock which nobody can release is deadlocked") {
  HeldLoop held;
  held.run([&] { held.wait_for_lock(); });
  CHECK(held.stall() == Stall::kDeadlock);
}

TEST_CASE("a round that uses up its CPU time spins") {
  HeldLoop held;
  SUBCASE("on the loop's thread") {
    held.run([&] { held.spin(); });
  }
  SUBCASE("on a thread for which it waits") {
    held.run([&] { std::thread([&] { held.spin(); }).join(); });
  }
  CHECK(held.stall() == Stall::kSpin);
}

TEST_CASE("a loop that waits for work or for a disk is not stuck") {
  HeldLoop held;
  SUBCASE("for work") {}
  SUBCASE("for a disk") {
    held.run([&] { held.wait_for_disk(); });
  }
  SUBCASE("for a thread that waits for a disk") {
    held.run([&] { std::thread([&] { held.wait_for_disk(); }).join(); });
  }
  CHECK_FALSE(held.stalls_within(10 * kLimits.deadlocked_samples));
}

TEST_CASE("many short rounds may use any CPU time") {
  std::function<void()> again;
  HeldLoop held;
  again = [&] { held.loop.post(again); };
  held.run(again);
  CHECK_FALSE(held.stalls_within(milliseconds(400)));
}

TEST_CASE("the last line of a process has the format of its log") {
  const Death death = death_of([] {
    const net::Logger logger(NodeId(3), net::LogLevel::kInfo, net::LogFormat::kJson);
    logger.write_directly(net::LogLevel::kError, "ended: why");
  });
  CHECK(death.said.starts_with(R"({"time":"2)"));
  CHECK(death.said.ends_with(R"(Z","level":"error","node":3,"term":0,"index":0,)"
                             R"("event":"note","message":"ended: why"})"
                             "\n"));
}

TEST_CASE("a process ends at once although nobody reads its log") {
  const Death death = death_of([] {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_NONBLOCK) != 0) std::abort();
    while (::write(ends[1], "x", 1) == 1) {
    }
    ::dup2(ends[1], STDERR_FILENO);
    exit_at_once(0, net::Logger(NodeId(0)), net::LogLevel::kError, "ended");
  });
  CHECK(death.signal == 0);
}

TEST_SUITE_END();

}  // namespace vesper::net_test::loop_watchdog_test
