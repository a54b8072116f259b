#include "apps/vesper-sim/jobs.h"

#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "apps/vesper-sim/result.h"

namespace vesper::app {

namespace {

// For a worker's signal handler: one worker per process, one run at a time.
int worker_pipe = -1;
std::size_t worker_item = 0;
LastEvent* worker_last = nullptr;

std::string line_of(std::size_t item, const sim::RunResult& result) {
  return fmt::format("{{\"item\":{},{}}}\n", item, members_of(result));
}

// Reports a run that did not end. Makes no string: see ReportEnd.
void report_end(const Ended& why) {
  fmt::memory_buffer line;
  fmt::format_to(std::back_inserter(line),
                 "{{\"item\":{},\"at\":{},\"event\":{},\"ended\":\"{}\",\"detail\":\"{}\"}}\n",
                 worker_item, worker_last->at().nanoseconds(), worker_last->event(), why.violation,
                 why.detail);
  write_all(worker_pipe, std::string_view(line.data(), line.size()));
  _exit(3);
}

std::pair<std::size_t, sim::RunResult> result_in(std::string_view line) {
  JsonMembers in(line);
  const std::size_t item = in.number("item");
  sim::RunResult result;
  if (in.has("ended")) {
    result.violation = in.text("ended");
    result.detail = in.text("detail");
    result.at = Instant::from_nanoseconds(static_cast<std::int64_t>(in.number("at")));
    result.event = in.number("event");
    result.counts.events = result.event;
  } else {
    result = read_result(in);
  }
  VESPER_CHECK(in.error().empty());
  return {item, std::move(result)};
}

struct Worker {
  pid_t pid = 0;
  int pipe = -1;
  std::size_t next = 0;  // the item that it runs now
  std::string buffer;
};

class Pool {
 public:
  Pool(const JobsOptions& options, const RunItem& run, const TakeResult& take)
      : options_(options), run_(run), take_(take) {}

  void run() {
    for (std::size_t i = 0; i < options_.processes && i < options_.items; ++i) start(i);
    while (!workers_.empty() && !stopped_) turn();
    // If no process could be started for a run, the results after it are still waiting.
    for (const auto& [item, result] : results_) {
      if (!stopped_) stopped_ = !take_(item, result);
    }
    for (const Worker& worker : workers_) {
      kill(worker.pid, SIGKILL);
      close(worker.pipe);
      waitpid(worker.pid, nullptr, 0);
    }
  }

 private:
  // Starts a process that runs `first` and every processes-th item after it.
  void start(std::size_t first) {
    int ends[2];
    if (pipe(ends) != 0) return;
    std::fflush(nullptr);
    const pid_t pid = fork();
    if (pid == 0) {
      close(ends[0]);
      work(ends[1], first);
    }
    close(ends[1]);
    if (pid < 0) {
      close(ends[0]);
      return;
    }
    workers_.push_back({.pid = pid, .pipe = ends[0], .next = first, .buffer = {}});
  }

  [[noreturn]] void work(int pipe, std::size_t first) {
    LastEvent last;
    worker_pipe = pipe;
    worker_last = &last;
    watch_run(last, report_end);
    for (std::size_t item = first; item < options_.items; item += options_.processes) {
      worker_item = item;
      last.begin();
      if (!write_all(pipe, line_of(item, run_(item, last)))) _exit(4);
    }
    _exit(0);
  }

  void turn() {
    std::vector<pollfd> polled;
    for (const Worker& worker : workers_) {
      polled.push_back({.fd = worker.pipe, .events = POLLIN, .revents = 0});
    }
    if (poll(polled.data(), polled.size(), -1) < 0) return;
    for (std::size_t i = polled.size(); i-- > 0 && !stopped_;) {
      if (polled[i].revents != 0) read_from(i);
    }
  }

  void go_on_from(std::size_t next) {
    if (next < options_.items && !stopped_) start(next);
  }

  void read_from(std::size_t index) {
    Worker& worker = workers_[index];
    char bytes[16 * 1024];
    const ssize_t count = read(worker.pipe, bytes, sizeof bytes);
    if (count <= 0) return ended(index);
    worker.buffer.append(bytes, static_cast<std::size_t>(count));
    for (std::size_t end; (end = worker.buffer.find('\n')) != std::string::npos;) {
      auto [item, result] = result_in(std::string_view(worker.buffer).substr(0, end));
      worker.buffer.erase(0, end + 1);
      worker.next = item + options_.processes;
      deliver(item, std::move(result));
    }
  }

  // A worker that ends early has reported the run that ended it, or was killed during that run.
  void ended(std::size_t index) {
    const Worker worker = workers_[index];
    workers_.erase(workers_.begin() + static_cast<std::ptrdiff_t>(index));
    close(worker.pipe);
    int status = 0;
    waitpid(worker.pid, &status, 0);
    std::size_t next = worker.next;
    const bool reported =
        WIFEXITED(status) && (WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == 3);
    if (!reported && next < options_.items) {
      sim::RunResult result;
      result.violation = "crash";
      result.detail = fmt::format("the process ended with status {:#x}", status);
      deliver(next, std::move(result));
      next += options_.processes;
    }
    go_on_from(next);
  }

  void deliver(std::size_t item, sim::RunResult result) {
    results_.emplace(item, std::move(result));
    while (!stopped_ && !results_.empty() && results_.begin()->first == taken_) {
      stopped_ = !take_(taken_, results_.begin()->second);
      results_.erase(results_.begin());
      ++taken_;
    }
  }

  const JobsOptions& options_;
  const RunItem& run_;
  const TakeResult& take_;
  std::vector<Worker> workers_;
  std::map<std::size_t, sim::RunResult> results_;  // arrived before their turn
  std::size_t taken_ = 0;
  bool stopped_ = false;
};

}  // namespace

bool write_all(int file, std::string_view text) {
  while (!text.empty()) {
    const ssize_t count = write(file, text.data(), text.size());
    if (count <= 0) return false;
    text.remove_prefix(static_cast<std::size_t>(count));
  }
  return true;
}

void run_jobs(const JobsOptions& options, const RunItem& run, const TakeResult& take) {
  Pool(options, run, take).run();
}

}  // namespace vesper::app
