#include "apps/vesper-sim/real/real_runner.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <cstring>

#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/real/limits.h"
#include "apps/vesper-sim/real/real_run.h"
#include "apps/vesper-sim/real/real_world.h"
#include "apps/vesper-sim/real/tape.h"
#include "apps/vesper-sim/scenario_files.h"
#include "apps/vesper-sim/watch.h"
#include "core/base/shell_word.h"

namespace vesper::app {

namespace {

namespace fs = std::filesystem;

constexpr std::int64_t kSampleMs = real::kSampleInterval.nanoseconds() / 1'000'000;
constexpr const char* kRealChecks =
    "the expectations, linearizability, that no acknowledged write is lost, and that the members "
    "agree at the end";
constexpr const char* kRealGaps =
    "a loss of power (a killed process loses nothing that the kernel has), TCP's retransmissions, "
    "Raft's invariants, and states between two samples";

// Only its owner can read the folder. Empty: errno says why it was not created.
fs::path make_folder(const fs::path& parent, const std::string& prefix) {
  std::string path = parent / (prefix + "XXXXXX");
  return ::mkdtemp(path.data()) == nullptr ? fs::path() : fs::path(path);
}

// Moves the files of a run to a new folder in `parent`. Returns a line that says where they are.
std::string keep(const fs::path& folder, const fs::path& parent, std::uint64_t seed) {
  const fs::path kept = make_folder(parent, fmt::format("vesper-seed-{}-", seed));
  if (kept.empty() || ::rename(folder.c_str(), kept.c_str()) != 0)
    return fmt::format("kept: nothing, because {}: {}\n", parent.string(), strerror(errno));
  return fmt::format("kept: {} has the logs, the recordings, history.jsonl and picture.html\n",
                     shell_word(kept.string()));
}

}  // namespace

Status check_for_real_run(const sim::Scenario& varied, const std::string& name) {
  if (name.empty())
    return invalid("--real needs a scenario, because a random one has faults of disks and clocks");
  return real::check_limits(varied, fs::path(file_of_scenario(name)).lexically_normal().string());
}

std::string real_verdict_lines() {
  return fmt::format("checked: {}. The nodes were sampled every {} ms\nnot checked: {}\n",
                     kRealChecks, kSampleMs, kRealGaps);
}

void add_real_verdict(JsonObject& json) {
  json.object("real").add("checked", kRealChecks).add("not_checked", kRealGaps);
  json.add("sample_interval_ms", kSampleMs).end();
}

Result<std::shared_ptr<const RealRunner>> RealRunner::make(bool is_wanted) {
  if (!is_wanted) return std::shared_ptr<const RealRunner>();
  std::error_code error;
  const fs::path program = fs::read_symlink("/proc/self/exe", error).parent_path() / "vesperd";
  if (::access(program.c_str(), X_OK) != 0) {
    return Error{ErrorCode::kIo, fmt::format("--real needs vesperd beside vesper-sim, but {}: {}",
                                             program.string(), strerror(errno))};
  }
  const fs::path parent = fs::temp_directory_path(error);
  const fs::path folder = error ? fs::path() : make_folder(fs::absolute(parent), "vesper-real-");
  if (folder.empty()) {
    return Error{ErrorCode::kIo, fmt::format("--real cannot create a temporary folder: {}. Set "
                                             "TMPDIR to a folder that you can write to",
                                             error ? error.message() : strerror(errno))};
  }
  // A terminal that closes ends the command as an interrupt does, so that the folder is deleted.
  if (::signal(SIGHUP, [](int) { ::raise(SIGTERM); }) == SIG_IGN) ::signal(SIGHUP, SIG_IGN);
  ::prctl(PR_SET_TIMERSLACK, 1);  // by default, each delay of a link would be 50 us longer
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &files);
  return std::shared_ptr<const RealRunner>(new RealRunner(program, folder));
}

RealRunner::RealRunner(std::string program, fs::path folder)
    : program_(std::move(program)), folder_(std::move(folder)) {
  VESPER_CHECK(::pipe2(life_sign_.data(), O_CLOEXEC) == 0);
}

RealRunner::~RealRunner() {
  ::close(life_sign_[1]);
  for (char byte = 0; ::read(life_sign_[0], &byte, 1) < 0 && errno == EINTR;) {
  }
  ::close(life_sign_[0]);
  std::error_code ignored;
  fs::remove_all(folder_, ignored);
}

sim::RunResult RealRunner::run(const sim::Scenario& scenario, sim::RunOptions options,
                               WantedPicture* picture) const {
  const sim::Scenario chosen = real::drawn_within_limits(scenario, options.seed);
  const fs::path folder = make_folder(folder_, "run-");
  if (folder.empty()) {
    return {.seed = options.seed,
            .violation = std::string(kUndecided),
            .detail = fmt::format("cannot write to {}: {}", folder_.string(), strerror(errno))};
  }
  allow_long_events();  // checking the history and drawing the picture may take long
  real::ClientHistory history;
  real::Tape tape;
  options.observers.add(tape);
  options.tells_story = true;
  auto [result, origin] =
      real::play(chosen, options,
                 {program_, folder, real::options_for(chosen.cluster), life_sign_[1]}, history);
  result.passed = result.violation.empty();

  const std::string page = folder / "picture.html";
  const bool is_drawn =
      (picture != nullptr || !result.passed) &&
      write_picture_of_real_run(real::recordings_in(folder),
                                {chosen, result, origin, std::move(tape.told)}, page);
  if (picture != nullptr && is_drawn) {
    const Result<std::string> text = read_file(page);
    picture->is_written = text.ok() && write_file(picture->file, text.value());
  }
  if (!result.passed) {
    write_scenario(folder / "scenario.toml", chosen);
    write_file(folder / "history.jsonl", sim::history_text(history.history()));
    result.explanation += keep(folder, folder_.parent_path(), result.seed);
  }
  std::error_code ignored;
  fs::remove_all(folder, ignored);
  return result;
}

}  // namespace vesper::app
