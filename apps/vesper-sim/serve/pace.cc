#include "apps/vesper-sim/serve/pace.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "apps/cgroup.h"
#include "apps/vesper-sim/clocks.h"
#include "core/base/text.h"

namespace vesper::app {

namespace {

constexpr std::uint64_t kCopiesMost = 64;
// The share of the cores that the runs may take. On a busier machine, tests time out.
constexpr double kShareOfCores = 0.7;
// No copy starts while the machine has this many runnable threads for each core.
constexpr long kRunnablePerCoreMost = 4;
// Starts that were due during this time may be made up for at once.
constexpr double kBurstSeconds = 0.2;
constexpr double kSecondsBetweenMeasures = 0.05;

rusage usage_of_children() {
  rusage usage{};
  getrusage(RUSAGE_CHILDREN, &usage);
  return usage;
}

std::uint64_t available_memory() {
  std::ifstream in("/proc/meminfo");
  std::uint64_t kibibytes = 0;
  for (std::string word; in >> word && word != "MemAvailable:";) continue;
  in >> kibibytes;
  return std::min(kibibytes * 1024, cgroup_memory_limit().value_or(UINT64_MAX));
}

// The resident memory of this process's descendants.
std::uint64_t bytes_of_descendants() {
  struct Process {
    pid_t id = 0;
    std::uint64_t pages = 0;
  };
  std::multimap<pid_t, Process> by_parent;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", error)) {
    const auto id = parse_integer<pid_t>(entry.path().filename().string());
    std::string stat;
    if (!id || !std::getline(std::ifstream(entry.path() / "stat"), stat, '\0')) continue;
    // See proc_pid_stat(5). The name, in parentheses, may contain blanks.
    constexpr std::size_t kParent = 1;
    constexpr std::size_t kPages = 21;
    const std::vector<std::string> fields = split(stat.substr(stat.rfind(')') + 1), ' ');
    if (fields.size() <= kPages) continue;
    by_parent.emplace(parse_integer<pid_t>(fields[kParent]).value_or(0),
                      Process{*id, parse_integer<std::uint64_t>(fields[kPages]).value_or(0)});
  }
  std::uint64_t pages = 0;
  for (std::vector<pid_t> parents{getpid()}; !parents.empty();) {
    const auto child = by_parent.extract(parents.back());
    if (!child) {
      parents.pop_back();
      continue;
    }
    pages += child.mapped().pages;
    parents.push_back(child.mapped().id);
  }
  return pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

// All runs together may take half of the memory. A short peak can lie between two measurements, so
// a copy counts as at least twice the largest process so far: a run has at least two processes.
std::uint64_t copies_in_memory(std::uint64_t bytes_of_copy) {
  const auto largest = static_cast<std::uint64_t>(usage_of_children().ru_maxrss) * 1024;
  return available_memory() / 2 / std::max<std::uint64_t>({bytes_of_copy, 2 * largest, 1});
}

// A command may use far more CPU under faults than without, for example in a loop of retries.
bool is_machine_overloaded() {
  double average = 0;
  long runnable = 0;
  std::ifstream("/proc/loadavg") >> average >> average >> average >> runnable;
  return runnable > kRunnablePerCoreMost * sysconf(_SC_NPROCESSORS_ONLN);
}

}  // namespace

double cpu_seconds_of_children() {
  const rusage usage = usage_of_children();
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

Pace Pace::adapted_to(double cpu_seconds, std::uint64_t bytes_of_copy) {
  const auto with_files = static_cast<std::uint64_t>(std::max(sysconf(_SC_OPEN_MAX) - 32, 0L) / 4);
  Pace pace(std::max<std::size_t>(
      std::min({kCopiesMost, copies_in_memory(bytes_of_copy), with_files}), 1));
  pace.cores_ = kShareOfCores * static_cast<double>(std::max<std::uint64_t>(usable_cores(), 1));
  pace.cpu_of_run_ = cpu_seconds;
  pace.cpu_so_far_ = cpu_seconds_of_children();
  return pace;
}

bool Pace::admits_another(std::size_t running) const {
  if (running >= most_) return false;
  return cores_ == 0 || running == 0 || (wall_seconds() >= next_start_ && !is_machine_overloaded());
}

void Pace::on_start() {
  if (cores_ == 0) return;
  const double now = wall_seconds();
  next_start_ = std::clamp(next_start_, now - kBurstSeconds, now) + cpu_of_run_ / cores_;
}

void Pace::on_wait(std::size_t running) {
  if (!next_measure_ || wall_seconds() < *next_measure_) return;
  bytes_of_copy_ = std::max(bytes_of_copy_, bytes_of_descendants() / running);
  next_measure_ = wall_seconds() + kSecondsBetweenMeasures;
}

void Pace::on_end() {
  if (cores_ == 0) return;
  const double so_far = cpu_seconds_of_children();
  cpu_of_run_ += (so_far - cpu_so_far_ - cpu_of_run_) / 8;
  cpu_so_far_ = so_far;
}

void Pace::slow_down(std::size_t copies) {
  most_ = std::max<std::size_t>(std::min(most_, copies) / 2, 1);
}

}  // namespace vesper::app
