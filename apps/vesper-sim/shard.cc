#include <errno.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <utility>

#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/jobs.h"
#include "apps/vesper-sim/report.h"
#include "apps/vesper-sim/shard_file.h"

namespace vesper::app {

namespace {

// A shard's file, open for appending, and locked by this process.
class ShardLog {
 public:
  explicit ShardLog(std::string path) : path_(std::move(path)) {}
  // Creates the file, or reads its results and cuts off a torn line.
  // Errors: it cannot be written, is damaged, is in use, or belongs to another hunt.
  Status open(const ShardHeader& header, const ShardReader::TakeRun& take);

  bool was_complete() const { return was_complete_; }
  double wall() const { return wall_; }
  Status add(const std::string& line) {
    return write_all(fd(), line) ? Status() : Status(error("cannot be written"));
  }
  // Ensures: all added lines survive a failure of the machine.
  Status sync() { return fsync(fd()) == 0 ? Status() : Status(error("cannot be synced")); }

 private:
  int fd() const { return fileno(file_.get()); }
  Status open_locked();
  Result<bool> is_begun(const std::string& first_line) const;
  Status resume(const ShardHeader& header, const ShardReader::TakeRun& take);
  Error error(const std::string& what) const {
    return {ErrorCode::kIo, fmt::format("{}: {}", path_, what)};
  }

  std::string path_;
  File file_;
  bool was_complete_ = false;
  double wall_ = 0;
};

Status ShardLog::open(const ShardHeader& header, const ShardReader::TakeRun& take) {
  VESPER_TRY(open_locked());
  const std::string first_line = header_line(header);
  const Result<bool> begun = is_begun(first_line);
  if (!begun.ok()) return begun.error();
  if (begun.value()) return resume(header, take);
  if (ftruncate(fd(), 0) != 0) return error("cannot be written");
  return add(first_line);
}

Status ShardLog::open_locked() {
  file_.reset(std::fopen(path_.c_str(), "a+e"));
  if (file_ == nullptr) return error("cannot be written");
  // The lock belongs to this process, not to its forked workers: it ends with this process, even if
  // a worker lives on for one run. Some file systems have no locks. There, a shard may be run twice
  // at the same time, and the reader detects the damage.
  struct flock lock = {};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  if (fcntl(fd(), F_SETLK, &lock) != 0 && (errno == EACCES || errno == EAGAIN)) {
    return error("another process is running this shard");
  }
  return {};
}

// False: it is empty, or has only a part of the first line.
Result<bool> ShardLog::is_begun(const std::string& first_line) const {
  std::string text(first_line.size(), '\0');
  const ssize_t count = pread(fd(), text.data(), text.size(), 0);
  if (count < 0) return error("cannot be read");
  text.resize(static_cast<std::size_t>(count));
  return text.size() == first_line.size() || !first_line.starts_with(text);
}

Status ShardLog::resume(const ShardHeader& header, const ShardReader::TakeRun& take) {
  ShardReader reader(file_.get(), path_);
  const Result<ShardHeader> found = reader.header();
  if (!found.ok()) return found.error();
  if (auto other = difference(found.value(), header)) {
    return reader.error("results of another hunt or program: " + *other);
  }
  if (found.value().shard.index != header.shard.index) {
    return reader.error(
        fmt::format("results of shard {}, not {}", found.value().shard.index, header.shard.index));
  }
  VESPER_TRY(reader.read_runs(take));
  was_complete_ = reader.is_complete();
  wall_ = reader.wall();
  if (was_complete_) return {};  // nothing is torn, and some file systems would note a change
  const auto whole = static_cast<off_t>(reader.whole_bytes());
  return ftruncate(fd(), whole) == 0 ? Status() : error("cannot be written");
}

std::string file_of(const std::string& out, Shard shard) {
  std::error_code ignored;
  if (!out.ends_with('/') && !std::filesystem::is_directory(out, ignored)) return out;
  std::filesystem::create_directories(out, ignored);
  return (std::filesystem::path(out) /
          fmt::format("shard_{}_of_{}.jsonl", shard.index, shard.count))
      .string();
}

class ShardRun {
 public:
  ShardRun(const HuntCommand& command, const HuntPlan& whole, Shard shard)
      : header_(header_of(whole, shard)),
        plan_(whole.part(shard)),
        path_(file_of(command.out, shard)),
        options_(command.report),
        progress_(plan_.size()),
        report_(plan_, options_, progress_) {}

  int run() {
    ShardLog log(path_);
    const Status opened = log.open(
        header_, [this](std::size_t run, const auto& result) { report_.take(run, result); });
    if (!opened.ok()) return refuse_input(opened.error().message);
    if (log.was_complete()) {
      fmt::print(stderr, "{}: complete, not run again\n", path_);
      return report_.finish(log.wall());
    }
    if (report_.runs() > 0) {
      fmt::print(stderr, "{}: has {} of {} runs, continues\n", path_, report_.runs(), plan_.size());
    }
    const double wall = run_the_rest(log);
    if (status_.ok() && report_.runs() < plan_.size()) {
      if (is_interrupted()) return finish_early(log, wall);
      status_ = Error{ErrorCode::kIo, fmt::format("{}: {} of {} runs: no process could be started",
                                                  path_, report_.runs(), plan_.size())};
    }
    if (status_.ok()) {
      status_ = log.add(end_line(
          {.runs = report_.runs(), .failures = report_.failures(), .hash = report_.hash()}));
    }
    if (status_.ok()) status_ = log.sync();
    const int status = report_.finish(wall);
    return status_.ok() ? status : refuse_input(status_.error().message);
  }

 private:
  // Even after a failure the status is not 1, which tells the scripts of apps/engines that the
  // shard is complete.
  int finish_early(ShardLog& log, double wall) {
    const Status synced = log.sync();
    report_.set_interrupted(". The same command continues this shard");
    report_.finish(wall);
    return synced.ok() ? interrupted_status() : refuse_input(synced.error().message);
  }

  double run_the_rest(ShardLog& log) {
    const double start = wall_seconds() - log.wall();
    const std::size_t first = report_.runs();
    const auto show = [this] { progress_.show(report_.runs(), report_.failures()); };
    run_jobs({.items = plan_.size() - first, .processes = options_.jobs, .on_wait = show},
             runner_of(plan_, first), [&](std::size_t item, const sim::RunResult& result) {
               return take(log, first + item, result, wall_seconds() - start);
             });
    return wall_seconds() - start;
  }

  // False if an earlier run is missing: nothing is written, and the next start continues there.
  bool take(ShardLog& log, std::size_t run, sim::RunResult result, double wall) {
    if (run != report_.runs()) return false;
    result.seed = plan_.seed_of(run);
    status_ = log.add(run_line(plan_, run, result, wall));
    if (!status_.ok()) return false;
    report_.take(run, result);
    return true;
  }

  ShardHeader header_;
  HuntPlan plan_;
  std::string path_;
  ReportOptions options_;
  Progress progress_;
  HuntReport report_;
  Status status_;
};

}  // namespace

int hunt_shard(const HuntCommand& command, const HuntPlan& whole) {
  const std::optional<Shard> shard = parse_shard(command.shard);
  if (!shard) {
    return refuse_input(fmt::format("--shard: expected I/N with I < N <= {}, not \"{}\"",
                                    kShardsMost, command.shard));
  }
  return ShardRun(command, whole, *shard).run();
}

}  // namespace vesper::app
