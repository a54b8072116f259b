#include "apps/vesper-sim/watch.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <exception>
#include <new>

#include "apps/interrupt.h"
#include "sim/check/meanings.h"
#include "sim/run/failed_check.h"

namespace vesper::app {

namespace {

// For the signal handlers.
const LastEvent* watched = nullptr;
ReportEnd report_the_end = nullptr;
std::uint64_t event_before = 0;
int seconds_in_event = 0;

void on_abort(int /*signal*/) {
  report_the_end(kAborted);
}

void on_second(int /*signal*/) {
  const std::uint64_t event = watched->event();
  seconds_in_event = event == event_before ? seconds_in_event + 1 : 0;
  event_before = event;
  if (seconds_in_event > kEventSeconds) report_the_end(kHangs);
}

void tick_each(time_t seconds) {
  const itimerval timer{.it_interval = {.tv_sec = seconds, .tv_usec = 0},
                        .it_value = {.tv_sec = seconds, .tv_usec = 0}};
  setitimer(ITIMER_PROF, &timer, nullptr);
}

constexpr Ended kOutOfMemory{.violation = kUndecided, .detail = "the run ran out of memory"};
constexpr Ended kKilled{.violation = kUndecided,
                        .detail =
                            "SIGKILL ended the process from outside, as the kernel does when "
                            "memory runs out"};
constexpr std::string_view kMemoryAdvice =
    ". Allow more memory (ulimit -v, the container's limit, fewer --jobs), or use smaller values, "
    "fewer clients or a shorter duration. If a small scenario needs that much, suspect a bug that "
    "allocates without bound";

// Requires: an exception is being handled. The text lives as long as that. Does not return for a
// failed allocation.
const char* text_of_exception() {
  try {
    throw;
  } catch (const std::bad_alloc&) {
    report_the_end(kOutOfMemory);
    VESPER_UNREACHABLE();
  } catch (const std::exception& error) {
    return error.what();
  } catch (...) {
    return "not a std::exception";
  }
}

// Cuts the text if it is too long, and ends it with a zero.
template <std::size_t kSize>
void copy_text(std::string_view text, std::array<char, kSize>& to) {
  to[text.copy(to.data(), kSize - 1)] = '\0';
}

std::string describe_end(int wait_status) {
  if (WIFEXITED(wait_status)) {
    return fmt::format("the process exited with status {}; a sanitizer may have printed why",
                       WEXITSTATUS(wait_status));
  }
  const int number = WTERMSIG(wait_status);
  const bool is_from_outside = number == SIGTERM;
  return fmt::format("{} ended the process{}", signal_text(number),
                     is_from_outside ? " from outside, so the replay may pass" : "");
}

}  // namespace

std::string signal_text(int number) {
  const char* const name = sigabbrev_np(number);
  return fmt::format("{} ({})", name != nullptr ? std::string("SIG") + name : "a signal",
                     strsignal(number));
}

void watch_run(const LastEvent& last, ReportEnd report) {
  watched = &last;
  report_the_end = report;
  event_before = 0;
  seconds_in_event = 0;
  signal(SIGABRT, on_abort);
  signal(SIGPROF, on_second);
  tick_each(1);
}

void allow_long_events() {
  tick_each(0);
}

void unwatch_run() {
  tick_each(0);
  signal(SIGPROF, SIG_IGN);
  signal(SIGABRT, SIG_DFL);
}

// --- The child process ---

// What is known about a failed VESPER_CHECK, as in RunResult. Each text may be empty.
struct CheckReport {
  void fill(const FailedCheck& check) {
    std::snprintf(detail.data(), detail.size(), ": %s at %s:%d", check.condition, check.file,
                  check.line);
    copy_text(check.values, found);
    sim::PlayedRun::explain_failed_check(
        [this](const std::string& text) { copy_text(text, explanation); });
  }

  std::array<char, 1'000> detail{};  // without the values, so that it identifies the failure
  std::array<char, 100> found{};
  std::array<char, 16'000> explanation{};
};

struct WatchedProcess::State {
  Shared shared;
  // At most one of these is set. A sanitizer exits with 1, so the exit status cannot tell.
  std::optional<int> returned;
  const Ended* ended = nullptr;  // a constant, which has the same address in the parent
  bool has_thrown = false;       // the message is the exception's
  CheckReport check;
};

WatchedProcess::WatchedProcess(const std::function<int(Shared&)>& work) {
  void* const memory =
      mmap(nullptr, sizeof(State), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return;
  state_ = new (memory) State;
  std::fflush(nullptr);
  pid_ = fork();
  if (pid_ == 0) run_child(work);
}

WatchedProcess::~WatchedProcess() {
  if (has_started()) stop();
  if (state_ != nullptr) munmap(state_, sizeof(State));
}

void WatchedProcess::run_child(const std::function<int(Shared&)>& work) {
  static State* own = nullptr;  // for the handlers
  own = state_;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  std::set_terminate([] {
    if (!std::current_exception()) std::abort();
    own->shared.set_message(text_of_exception());
    own->has_thrown = true;
    _exit(EXIT_FAILURE);
  });
  watch_run(own->shared.last, [](const Ended& why) {
    if (own->ended == nullptr) own->ended = &why;
    _exit(EXIT_FAILURE);
  });
  set_check_listener([](const FailedCheck& check) {
    own->ended = &kAborted;  // first, because explaining a broken state may crash or hang
    own->check.fill(check);
  });
  // Ends the run before a library can swallow the exception, as a stream does.
  std::set_new_handler([] { report_the_end(kOutOfMemory); });
  const int result = work(own->shared);
  unwatch_run();
  std::fflush(nullptr);
  own->returned = result;
  _exit(EXIT_SUCCESS);
}

std::optional<int> WatchedProcess::wait() {
  VESPER_CHECK(has_started());
  waitpid(pid_, &wait_status_.emplace(), 0);
  return state_->returned;
}

bool WatchedProcess::await_unless_interrupted() const {
  constexpr useconds_t kPause = 10'000;
  for (siginfo_t info{}; !is_interrupted(); usleep(kPause)) {
    const int failed = waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT);
    if (failed != 0 || info.si_pid != 0) return !is_interrupted();
  }
  return false;
}

void WatchedProcess::stop() {
  if (wait_status_) return;
  kill(pid_, SIGKILL);
  wait();
}

const WatchedProcess::Shared& WatchedProcess::shared() const {
  return state_->shared;
}

sim::RunResult WatchedProcess::failure() const {
  sim::RunResult result;
  result.at = shared().last.at();
  result.counts.events = result.event = shared().last.event();
  result.violation = kCrash;
  const int status = wait_status_.value();
  const bool is_killed = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
  const Ended* const ended = state_->ended == nullptr && is_killed ? &kKilled : state_->ended;
  if (ended != nullptr) {
    result.violation = ended->violation;
    result.detail = ended->detail;
    result.detail += is_undecided(result) ? kMemoryAdvice : state_->check.detail.data();
    result.found = state_->check.found.data();
    result.explanation = state_->check.explanation.data();
  } else if (state_->has_thrown) {
    result.detail = fmt::format("an exception was not caught: {}", shared().message.data());
  } else {
    result.detail = describe_end(status);
  }
  if (!is_undecided(result) && !result.explanation.ends_with('\n')) {
    const bool is_cut = !result.explanation.empty();
    result.explanation += is_cut ? "...\n" : sim::rule_line(result.violation);
  }
  return result;
}

}  // namespace vesper::app
