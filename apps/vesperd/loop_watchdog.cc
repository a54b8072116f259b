#include "apps/vesperd/loop_watchdog.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <string_view>
#include <utility>

#include "apps/vesperd/stop.h"

namespace vesper {

namespace {

enum class ThreadState : std::uint8_t {
  kRunning,   // running, waiting for a CPU, or in an unknown state
  kLocked,    // waiting for a mutex, a condition or another thread
  kIdle,      // waiting for an event or a timer, or blocked on writing to standard error
  kInKernel,  // in any other system call, or a page fault: perhaps waiting for a disk
};

// Reads the thread's `syscall` file in /proc, which holds either the word "running", or the number
// of the current system call and its arguments; see proc(5).
ThreadState state_of_thread(pid_t thread) {
  std::array<char, 64> path{};
  fmt::format_to_n(path.data(), path.size() - 1, "/proc/self/task/{}/syscall", thread);
  const net::FileDescriptor file(::open(path.data(), O_RDONLY | O_CLOEXEC));
  std::array<char, 32> text{};
  if (::read(file.get(), text.data(), text.size() - 1) <= 0) return ThreadState::kRunning;
  int call = 0;
  const auto [arguments, error] = std::from_chars(text.data(), &text.back(), call);
  if (error != std::errc()) return ThreadState::kRunning;
  switch (call) {
    case SYS_futex:
      return ThreadState::kLocked;
#ifdef SYS_poll
    case SYS_poll:
#endif
    case SYS_ppoll:
    case SYS_nanosleep:
    case SYS_clock_nanosleep:
    case SYS_restart_syscall:  // a wait that goes on after SIGCONT
      return ThreadState::kIdle;
    case SYS_write:
      if (std::string_view(arguments).starts_with(" 0x2 ")) return ThreadState::kIdle;
      return ThreadState::kInKernel;
    default:
      return ThreadState::kInKernel;
  }
}

// Whether every other thread is idle or waits for a lock, so that no thread is about to release a
// lock. Uses getdents64(), because opendir() allocates and the allocator may be deadlocked too.
bool all_other_threads_wait() {
  const net::FileDescriptor folder(::open("/proc/self/task", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  alignas(dirent64) std::array<char, 4096> entries{};
  ssize_t size = 0;
  while ((size = ::getdents64(folder.get(), entries.data(), entries.size())) > 0) {
    for (const char* at = entries.data(); at < entries.data() + size;) {
      const auto* const entry = reinterpret_cast<const dirent64*>(at);
      at += entry->d_reclen;
      const std::string_view name = entry->d_name;
      pid_t thread = 0;
      std::from_chars(name.data(), name.data() + name.size(), thread);
      if (thread == 0 || thread == ::gettid()) continue;
      const ThreadState state = state_of_thread(thread);
      if (state != ThreadState::kLocked && state != ThreadState::kIdle) return false;
    }
  }
  return size == 0;
}

// The CPU time of all threads except the watchdog's. The event loop's own time would not be enough,
// because the loop may be waiting for another thread that spins.
std::chrono::nanoseconds cpu_time_of_other_threads() {
  const auto read = [](clockid_t clock) {
    timespec time{};
    ::clock_gettime(clock, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
  };
  return read(CLOCK_PROCESS_CPUTIME_ID) - read(CLOCK_THREAD_CPUTIME_ID);
}

[[noreturn]] void end_stalled_process(Stall stall, const net::Logger& logger) {
  fmt::memory_buffer text;  // uses the stack, because the allocator may be deadlocked
  fmt::format_to(fmt::appender(text),
                 "ended: the event loop {}. This is a bug in vesperd, and has not harmed the data: "
                 "start the node again, and report it with the log",
                 stall == Stall::kDeadlock ? "is deadlocked" : "spins without end");
  exit_at_once(LoopWatchdog::kExitStatus, logger, net::LogLevel::kError,
               {text.data(), text.size()});
}

}  // namespace

std::optional<Stall> StallDetector::sample() {
  const net::EventLoop::Progress progress = loop_.progress();
  const std::chrono::nanoseconds clock = cpu_time_of_other_threads();
  const std::chrono::nanoseconds used = clock - std::exchange(cpu_clock_, clock);
  if (std::exchange(rounds_, progress.rounds) != progress.rounds || progress.thread == 0) {
    deadlocked_samples_ = 0;
    cpu_time_ = {};
    return std::nullopt;
  }
  const ThreadState state = state_of_thread(progress.thread);
  const bool is_locked = state == ThreadState::kLocked;
  deadlocked_samples_ = is_locked && all_other_threads_wait() ? deadlocked_samples_ + 1 : 0;
  if (deadlocked_samples_ >= limits_.deadlocked_samples) return Stall::kDeadlock;
  // Count at most kInterval per sample, because a pause of the virtual machine may show as CPU
  // time.
  if (is_locked || state == ThreadState::kRunning)
    cpu_time_ += std::min<std::chrono::nanoseconds>(used, kInterval);
  return cpu_time_ >= limits_.cpu_time ? std::optional(Stall::kSpin) : std::nullopt;
}

LoopWatchdog::LoopWatchdog(const net::EventLoop& loop, const net::Logger& logger)
    : thread_([&loop, &logger, over = over_.get_future()] {
        StallDetector detector(loop, {});
        while (over.wait_for(StallDetector::kInterval) == std::future_status::timeout) {
          if (const auto stall = detector.sample()) end_stalled_process(*stall, logger);
        }
      }) {}

LoopWatchdog::~LoopWatchdog() {
  over_.set_value();
  thread_.join();
}

}  // namespace vesper
