#include "net/loop/event_loop.h"

#include <doctest/doctest.h>

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <optional>
#include <thread>
#include <vector>

#include "tests/net/death.h"
#include "tests/net/patience.h"

namespace vesper::net_test::event_loop_test {

namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

// Counts its rounds. The test sets its deadline.
struct CountingUser : net::EventLoop::User {
  void end_round() override {
    rounds.fetch_add(1);
    const Clock::time_point now = Clock::now();
    if (now < due.load()) return;
    was_late.store(true);
    due.store(net::kNever);
  }
  net::LoopTime next_deadline() const override { return due.load(); }
  void on_stop() override { has_stopped.store(true); }

  std::atomic<int> rounds{0};
  std::atomic<net::LoopTime> due{net::kNever};
  std::atomic<bool> was_late{false};
  std::atomic<bool> has_stopped{false};
};

void wait_for(const std::atomic<bool>& flag) {
  while (!flag.load()) std::this_thread::yield();
}

// From now on epoll_wait fails on this thread and on threads that it starts.
void refuse_to_wait() {
#ifdef SYS_epoll_wait
  constexpr unsigned kCall = SYS_epoll_wait;
#else
  constexpr unsigned kCall = SYS_epoll_pwait;
#endif
  std::array<sock_filter, 4> program{{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, kCall, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | unsigned{EBADF}),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  }};
  const sock_fprog filter{program.size(), program.data()};
  REQUIRE(::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0);
  REQUIRE(::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0);
}

}  // namespace

TEST_SUITE_BEGIN("event_loop");

TEST_CASE("tasks run once each on the loop's thread, in the order in which a thread posted them") {
  net::EventLoop loop;
  REQUIRE(loop.start().ok());
  constexpr int kThreads = 4;
  constexpr int kTasks = 500;
  std::array<std::vector<int>, kThreads> seen;  // only the loop's thread writes
  std::atomic<int> left{kThreads * kTasks};
  std::atomic<bool> is_done{false};
  std::vector<std::thread> threads;
  for (std::size_t i = 0; i < kThreads; ++i) {
    threads.emplace_back([&, i] {
      for (int n = 0; n < kTasks; ++n) {
        loop.post([&, i, n] {
          seen[i].push_back(n);
          if (left.fetch_sub(1) == 1) is_done.store(true);
        });
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  wait_for(is_done);
  loop.stop();
  for (const std::vector<int>& numbers : seen) {
    REQUIRE(numbers.size() == kTasks);
    CHECK(std::is_sorted(numbers.begin(), numbers.end()));
  }
}

TEST_CASE("a deadline ends the wait, and without a deadline the loop does nothing") {
  net::EventLoop loop;
  CountingUser user;
  loop.add(user);
  REQUIRE(loop.start().ok());
  std::atomic<bool> is_set{false};
  const Clock::time_point due = Clock::now() + milliseconds(20);
  loop.post([&] {
    user.due.store(due);
    is_set.store(true);
  });
  wait_for(is_set);
  wait_for(user.was_late);
  const int rounds = user.rounds.load();
  CHECK(rounds < 10);
  std::this_thread::sleep_for(milliseconds(30));  // a sample of idle time: any length passes
  CHECK(user.rounds.load() <= rounds + 1);        // one round may have been ending
  loop.stop();
  CHECK(user.has_stopped.load());
}

TEST_CASE("a wait that fails ends the process") {
  const Death death = death_of([] {
    refuse_to_wait();
    net::EventLoop loop;
    if (loop.start().ok()) std::this_thread::sleep_for(kPatience);
  });

  CHECK(death.signal == SIGABRT);
  CHECK(death.said == "vesper: cannot wait for sockets: Bad file descriptor\n");
}

TEST_SUITE_END();

}  // namespace vesper::net_test::event_loop_test
