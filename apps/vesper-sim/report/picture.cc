#include "apps/vesper-sim/report/picture.h"

#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <functional>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/mapped_file.h"
#include "apps/vesper-sim/watch.h"
#include "core/base/check.h"
#include "core/base/version.h"
#include "sim/picture/cluster_state.h"
#include "sim/picture/pack.h"
#include "sim/picture/page.h"
#include "sim/picture/picture.h"
#include "sim/replay/timeline.h"

namespace vesper::app {

namespace {

// A run that hangs ends after a million events at one instant. The picture needs those before.
constexpr std::uint64_t kEventsOfHang = 1'000'000;

constexpr unsigned kAbortedSeconds = 30;

constexpr int kCannotWrite = 1;
constexpr int kEndedAgain = 2;

bool ended_its_process(const sim::RunResult& result) {
  return result.violation == kAborted.violation || result.violation == kHangs.violation ||
         result.violation == kCrash;
}

std::string picture_beside(const std::string& scenario_file) {
  return std::filesystem::path(scenario_file).replace_extension(".html");
}

bool write_json(const std::string& file, const std::string& json,
                Readers readers = Readers::kByUmask) {
  return write_file(file, sim::page_with(sim::pack(json)), readers);
}

bool write_page(const sim::Scenario& scenario, const sim::RunResult& known, const std::string& file,
                const std::optional<sim::StopPoint>& stop) {
  const std::uint64_t most =
      sim::Picture::kEventsMost + (known.violation == kHangs.violation ? kEventsOfHang : 0);
  sim::Picture picture(known.event > most ? known.event - most : 0);
  picture.set_scenario(scenario);
  if (known.event > most && !ended_its_process(known)) {
    picture.keep_states_of(sim::run_scenario(scenario, {.seed = known.seed,
                                                        .tells_story = true,
                                                        .stop = stop,
                                                        .describe_state = sim::describe_state})
                               .story);
  }
  // A failed check leaves the memory intact. So the run can go into the event that ends it, and
  // the page is written from there, with the message of the check.
  const bool is_cut = ended_its_process(known) && known.violation != kAborted.violation;
  const File messages(std::tmpfile());
  const int errors = dup(STDERR_FILENO);
  if (messages) dup2(fileno(messages.get()), STDERR_FILENO);
  static std::function<bool()> write_aborted;
  write_aborted = [&] {
    dup2(errors, STDERR_FILENO);
    sim::RunResult aborted = known;
    const bool names_check = known.detail != kAborted.detail;
    if (!names_check && messages && std::fseek(messages.get(), 0, SEEK_SET) == 0) {
      aborted.detail += ". " + read_line(messages.get());
    }
    return write_json(file, picture.json(scenario.name, aborted));
  };
  LastEvent last;
  watch_run(last, [](const Ended& why) {
    if (why.violation != kAborted.violation) _exit(kEndedAgain);
    alarm(kAbortedSeconds);  // an abort may also come from inside the allocator
    _exit(write_aborted() ? 0 : kCannotWrite);
  });
  const sim::RunResult result =
      sim::run_scenario(scenario, {.seed = known.seed,
                                   .observers = {&picture, &last},
                                   .events_most = is_cut ? known.event : UINT64_MAX,
                                   .strict = known.violation == sim::kStrict,
                                   .of_control = {&last},
                                   .tells_story = true,
                                   .stop = stop,
                                   .describe_state = sim::describe_state});
  unwatch_run();
  dup2(errors, STDERR_FILENO);
  return write_json(file, picture.json(scenario.name, is_cut ? known : result));
}

}  // namespace

bool write_picture(const sim::Scenario& scenario, const sim::RunResult& known,
                   const std::string& file, std::FILE* notes,
                   const std::optional<sim::StopPoint>& stop) {
  std::fflush(nullptr);
  const pid_t pid = fork();
  VESPER_CHECK(pid >= 0);
  if (pid == 0) _exit(write_page(scenario, known, file, stop) ? 0 : kCannotWrite);
  int status = 0;
  waitpid(pid, &status, 0);
  if (!WIFEXITED(status) || WEXITSTATUS(status) == kEndedAgain) {
    if (notes != nullptr)
      fmt::print(notes, "picture: none, because the run ended its process again\n");
    return true;
  }
  if (WEXITSTATUS(status) != 0) return false;
  if (notes != nullptr) fmt::print(notes, "picture: {}\n", file);
  return true;
}

bool write_picture_beside(const sim::Scenario& scenario, const sim::RunResult& known,
                          const std::string& scenario_file, std::FILE* notes) {
  const std::string file = picture_beside(scenario_file);
  if (!is_foreign_file(file, OutputKind::kPicture))
    return write_picture(scenario, known, file, notes);
  if (notes != nullptr)
    fmt::print(notes, "picture: none, because {} exists, and is not a picture of a run\n", file);
  return true;
}

Status check_scenario_output(const std::string& scenario_file, const std::string& input) {
  if (scenario_file.empty()) return {};
  return check_outputs(
      {{"--out", scenario_file, OutputKind::kScenario},
       {"the picture beside --out", picture_beside(scenario_file), OutputKind::kPicture}},
      input);
}

bool write_picture_of_replay(std::span<const ByteView> recordings, const std::string& name,
                             const sim::ReplayOptions& options, const sim::RunResult& result,
                             const std::string& file) {
  const std::string json = sim::picture_of_recordings(recordings, options, name, result);
  if (!write_json(file, json, Readers::kOwner)) return false;
  fmt::print("picture: {}\n", file);
  return true;
}

bool write_picture_of_real_run(const std::vector<std::string>& recordings,
                               const Surroundings& around, const std::string& file) {
  const sim::ReplayOptions options{.program = kVesperVersion};
  std::vector<ByteView> files;
  for (const std::string& name : recordings) {
    const auto mapped = MappedFile::open(name);
    if (mapped.ok()) files.push_back(mapped.value().bytes());
    const auto replayed = mapped.ok() ? sim::replay(files.back(), options) : mapped.error();
    const std::string flaw = flaw_of(replayed);
    if (!flaw.empty())
      fmt::print(stderr, "the picture lacks all or a part of {}: {}\n", name, flaw);
  }
  return write_json(file, sim::picture_of_real_run(files, options, around));
}

std::string flaw_of(const Result<sim::Replayed>& replayed) {
  if (!replayed.ok()) return replayed.error().message;
  const sim::Replayed& known = replayed.value();
  return known.difference ? known.difference->what : known.damage ? known.damage->message : "";
}

}  // namespace vesper::app
