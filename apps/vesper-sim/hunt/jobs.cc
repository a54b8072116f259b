#include "apps/vesper-sim/hunt/jobs.h"

#include <poll.h>
#include <unistd.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/report/result.h"

namespace vesper::app {

namespace {

// A signal that arrives just before poll does not end the wait.
constexpr int kPollMs = 100;

std::string line_of(const sim::RunResult& result) {
  JsonObject json;
  add_result(result, json);
  return json.finish() + '\n';
}

sim::RunResult result_in(std::string_view line) {
  JsonMembers in(line);
  sim::RunResult result = read_result(in);
  VESPER_CHECK(in.error().empty());
  return result;
}

struct Worker {
  std::unique_ptr<WatchedProcess> process;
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
    while (!workers_.empty() && !is_over()) turn();
    // If no process could be started for a run, the results after it are still waiting.
    for (const auto& [item, result] : results_) {
      if (!is_over()) stopped_ = !take_(item, result);
    }
    for (const Worker& worker : workers_) close(worker.pipe);
  }

 private:
  bool is_over() const {
    return stopped_ || is_interrupted() || (options_.is_time_over && options_.is_time_over());
  }

  // Starts a process that runs `first` and every processes-th item after it.
  void start(std::size_t first) {
    int ends[2];
    if (is_over() || pipe(ends) != 0) return;
    auto process = std::make_unique<WatchedProcess>([&](WatchedProcess::Shared& shared) {
      close(ends[0]);
      work(ends[1], first, shared.last);
      return 0;
    });
    close(ends[1]);
    if (!process->has_started()) {
      close(ends[0]);
      return;
    }
    workers_.push_back({.process = std::move(process), .pipe = ends[0], .next = first});
  }

  void work(int pipe, std::size_t first, LastEvent& last) {
    for (std::size_t item = first; item < options_.items; item += options_.processes) {
      const std::string line = line_of(run_(item, last));
      last.begin();  // once the line is written, the parent blames the next item
      if (!write_all(pipe, line)) return;
    }
  }

  void turn() {
    std::vector<pollfd> polled;
    for (const Worker& worker : workers_) {
      polled.push_back({.fd = worker.pipe, .events = POLLIN, .revents = 0});
    }
    if (options_.on_wait) options_.on_wait();
    if (poll(polled.data(), polled.size(), kPollMs) < 0) return;
    for (std::size_t i = polled.size(); i-- > 0 && !is_over();) {
      if (polled[i].revents != 0) read_from(i);
    }
  }

  void read_from(std::size_t index) {
    Worker& worker = workers_[index];
    char bytes[16 * 1024];
    const ssize_t count = read(worker.pipe, bytes, sizeof bytes);
    if (count <= 0) return ended(index);
    worker.buffer.append(bytes, static_cast<std::size_t>(count));
    for (std::size_t end; (end = worker.buffer.find('\n')) != std::string::npos;) {
      deliver(worker.next, result_in(std::string_view(worker.buffer).substr(0, end)));
      worker.buffer.erase(0, end + 1);
      worker.next += options_.processes;
    }
  }

  // A worker that ends early has failed in its current run. Another one takes over the rest.
  void ended(std::size_t index) {
    const Worker worker = std::move(workers_[index]);
    workers_.erase(workers_.begin() + static_cast<std::ptrdiff_t>(index));
    close(worker.pipe);
    worker.process->wait();
    if (worker.next >= options_.items || is_over()) return;
    deliver(worker.next, worker.process->failure());
    const std::size_t next = worker.next + options_.processes;
    if (next < options_.items) start(next);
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
