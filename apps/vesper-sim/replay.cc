#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <ranges>
#include <set>

#include "apps/output_file.h"
#include "apps/source_id.h"
#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/catalog.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/mapped_file.h"
#include "apps/vesper-sim/report/picture.h"
#include "apps/vesper-sim/serve/live_replay.h"
#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/version.h"
#include "sim/replay/replay.h"

namespace vesper::app {

namespace {

class PrintedTrace final : public sim::TraceSink {
 public:
  void write(std::string_view line) override { fmt::print("{}", line); }
};

std::string counts(const std::string& name, const sim::Replayed& replayed) {
  return fmt::format(
      "record={} node={} turns={} events={} frames={} requests={} completions={} readings={} "
      "outputs={} applied={} state_hash={:016x}",
      name, replayed.view.id.value(), replayed.turns, replayed.events, replayed.frames,
      replayed.requests, replayed.completions, replayed.readings, replayed.outputs,
      replayed.view.applied.value(), replayed.view.state_hash);
}

// Says why the replay ended, if it ended before the recorded process did.
void say_end(const ReplayCommand& command, const sim::Replayed& replayed) {
  if (replayed.is_stopped) {
    const bool by_turn = command.until_turn.has_value();
    fmt::print(
        "stopped after {} {}; to debug it: gdb -ex 'break vesper_replay_stop' -ex run --args "
        "vesper-sim replay {} --until{} {}\n",
        by_turn ? "turn" : "event", by_turn ? *command.until_turn : *command.until,
        shell_word(command.recordings.front()), by_turn ? "-turn" : "",
        by_turn ? *command.until_turn : *command.until);
  } else if (replayed.is_cut && command.unfinished) {
    fmt::print("the recording ends during turn {}, which was replayed up to there\n",
               replayed.turns + 1);
  } else if (replayed.is_cut) {
    fmt::print(
        "the recording ends during turn {}: replayed up to turn {}, the last complete one "
        "(--unfinished also replays the rest)\n",
        replayed.turns + 1, replayed.turns);
  } else if (!replayed.has_ended) {
    fmt::print(
        "the recording ends after turn {}: there the process was killed, or continued without "
        "recording\n",
        replayed.turns);
  }
}

int bad_input(const std::string& name, const Error& error) {
  return refuse_input(fmt::format("{}: {}", name, error.message));
}

// Users "replay" scenarios too.
std::string hint_for_scenario(const std::string& name) {
  const Result<std::string> file = find_scenario(name);
  if (!file.ok() || !file.value().ends_with(".toml")) return {};
  return "\nThis is a scenario. To replay it: vesper-sim run " + shell_word(name);
}

int replay_served(const ReplayCommand& command, ByteView file) {
  const std::string& name = command.recordings.front();
  if (command.until || command.until_turn || command.unfinished) {
    return bad_input(
        name, invalid("--until, --until-turn and --unfinished are only for recordings of vesperd"));
  }
  const auto reader = sim::recording::Reader::open(file);
  if (!reader.ok()) return bad_input(name, reader.error());
  PrintedTrace sink;
  sim::Trace trace(sink);
  const auto replayed =
      replay_live(reader.value(), command.trace ? sim::Observers(&trace) : sim::Observers());
  if (!replayed.ok()) {
    if (replayed.error().code != ErrorCode::kDiverged) return bad_input(name, replayed.error());
    fmt::print("{}\nFAIL record={}\n", replayed.error().message, name);
    return kExitViolation;
  }
  if (!command.picture_file.empty()) {
    const Status drawn = draw_recording(name, command.picture_file);
    if (!drawn.ok()) return bad_input(name, drawn.error());
    fmt::print("picture: {}\n", command.picture_file);
  }
  const sim::RunResult& run = replayed.value();
  if (!run.passed) fmt::print("as recorded, the run fails: {}: {}\n", run.violation, run.detail);
  fmt::print("PASS record={} seed={} events={} hash={:016x}\n", name, run.seed, run.counts.events,
             run.hash);
  return kExitPassed;
}

// Prints the verdict on one recording of vesperd, and returns its exit status.
int judge(const ReplayCommand& command, const std::string& name,
          const Result<sim::Replayed>& result) {
  if (!result.ok())
    return bad_input(name, invalid(result.error().message + hint_for_scenario(name)));
  const sim::Replayed& replayed = result.value();
  if (const auto& difference = replayed.difference) {
    fmt::print("turn {} differs, at event {} (offset {}): {}\n", difference->turn,
               difference->event, difference->offset, difference->what);
    if (replayed.sources != core_source_id()) {
      fmt::print(
          "(the recording was made with core sources {}, but this program has {}: this may be the "
          "reason)\n",
          replayed.sources, core_source_id());
    }
    fmt::print("FAIL {}\n", counts(name, replayed));
    return kExitViolation;
  }
  if (replayed.damage) {
    fmt::print("the turns up to {} are intact, and their replay did not differ\n", replayed.turns);
    return bad_input(name, *replayed.damage);
  }
  if (!replayed.is_stopped && ((command.until && *command.until > replayed.events) ||
                               (command.until_turn && *command.until_turn > replayed.turns))) {
    return bad_input(name, invalid(fmt::format("the recording ends with event {} and turn {}",
                                               replayed.events, replayed.turns)));
  }
  say_end(command, replayed);
  fmt::print("PASS {}\n", counts(name, replayed));
  return kExitPassed;
}

// Why two recordings do not belong on one time line; empty if they do.
std::string conflict_of(const sim::Replayed& one, const sim::Replayed& other) {
  if (one.seed == other.seed) return "are the same recording: name it only once";
  const ClusterId cluster = one.view.cluster;
  if (cluster == other.view.cluster || cluster == ClusterId() || other.view.cluster == ClusterId())
    return {};
  return fmt::format("are from different clusters ({:016x} and {:016x}): replay them separately",
                     cluster.value(), other.view.cluster.value());
}

// vesperd records the lives of a node in FILE, FILE.2, FILE.3 and so on.
std::filesystem::path first_life_of(std::filesystem::path file) {
  const std::string suffix = file.extension();
  const bool is_later = !suffix.empty() && parse_integer<int>(suffix.substr(1)) >= 2;
  return is_later ? file.replace_extension() : file;
}

void mention_other_lives(const std::vector<std::string>& names) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  std::set<std::string> left_out;
  for (const fs::path name : names) {
    for (const auto& entry : fs::directory_iterator("." / name.parent_path(), ignored)) {
      const fs::path life = name.parent_path() / entry.path().filename();
      const auto is_it = [&](const std::string& each) {
        return fs::equivalent(each, life, ignored);
      };
      if (first_life_of(life) == first_life_of(name) && std::ranges::none_of(names, is_it))
        left_out.insert(life);
    }
  }
  if (left_out.empty()) return;
  fmt::print(stderr,
             "note: each start of a node has its own recording, and these are left out: {}\n",
             fmt::join(left_out, " "));
}

// The first flaw of a recording, as the picture's verdict.
sim::RunResult verdict_of_picture(std::span<const std::string> names,
                                  std::span<const Result<sim::Replayed>> results) {
  for (const auto& [name, result] : std::views::zip(names, results)) {
    if (flaw_of(result).empty()) continue;
    const bool differs = result.ok() && result.value().difference;
    return {.violation = differs ? "the replay differs" : "the recording is damaged",
            .detail = name + ": " + flaw_of(result)};
  }
  return {};
}

int replay_nodes(const ReplayCommand& command, std::span<const ByteView> files) {
  const std::vector<std::string>& names = command.recordings;
  PrintedTrace trace;
  const sim::ReplayOptions options{.program = kVesperVersion,
                                   .until_event = command.until,
                                   .until_turn = command.until_turn,
                                   .unfinished = command.unfinished,
                                   .trace = command.trace ? &trace : nullptr};
  std::vector<Result<sim::Replayed>> results;
  for (const auto& [name, file] : std::views::zip(names, files)) {
    if (command.trace && files.size() > 1) fmt::print("recording: {}\n", name);
    auto result = sim::replay(file, options);
    for (const auto& [earlier, known] : std::views::zip(names, results)) {
      const std::string why =
          result.ok() && known.ok() ? conflict_of(known.value(), result.value()) : "";
      if (!why.empty()) return refuse_input(fmt::format("{} and {} {}", earlier, name, why));
    }
    results.push_back(std::move(result));
  }
  if (std::ranges::any_of(results, &Result<sim::Replayed>::ok)) {
    mention_other_lives(names);
    const std::string title =
        files.size() == 1 ? names[0] : fmt::format("{} recordings", files.size());
    if (!command.picture_file.empty() &&
        !write_picture_of_replay(files, title, options, verdict_of_picture(names, results),
                                 command.picture_file)) {
      return kExitBadInput;
    }
  }
  int status = kExitPassed;
  for (const auto& [name, result] : std::views::zip(names, results)) {
    const int own = judge(command, name, result);
    if (own != kExitPassed && status != kExitViolation) status = own;
    std::fflush(stdout);
  }
  return status;
}

}  // namespace

int replay_command(const ReplayCommand& command) {
  const Status outputs = check_outputs({{"--html", command.picture_file, OutputKind::kPicture}});
  if (!outputs.ok()) return refuse_input(outputs.error().message);
  const bool are_several = command.recordings.size() > 1;
  if (are_several && (command.until || command.until_turn))
    return refuse_input("--until and --until-turn count within one recording: name only that file");
  std::vector<ByteView> files;
  for (const std::string& name : command.recordings) {
    const auto file = MappedFile::open(name);
    if (!file.ok()) return refuse_input(file.error().message + hint_for_scenario(name));
    files.push_back(file.value().bytes());
    if (!sim::recording::has_magic(files.back())) continue;
    if (!are_several) return replay_served(command, files.back());
    return bad_input(name, invalid("a recording of serve has a whole cluster: replay it alone"));
  }
  return replay_nodes(command, files);
}

}  // namespace vesper::app
