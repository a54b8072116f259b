#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <map>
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
void mention_other_lives(const std::vector<std::string>& names) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  std::set<std::string> left_out;
  for (const std::string& name : names) {
    const std::size_t dot = name.rfind('.');
    const bool is_numbered = dot != std::string::npos && parse_integer<int>(name.substr(dot + 1));
    const std::string first = is_numbered ? name.substr(0, dot) : name;
    for (int number = 1;; ++number) {
      const std::string life = number == 1 ? first : fmt::format("{}.{}", first, number);
      if (!fs::is_regular_file(life, ignored)) break;
      const auto is_it = [&](const std::string& each) {
        return fs::equivalent(each, life, ignored);
      };
      if (std::ranges::none_of(names, is_it)) left_out.insert(life);
    }
  }
  if (left_out.empty()) return;
  fmt::print(stderr, "note: other lives of the same nodes were not named, and are left out: {}\n",
             fmt::join(left_out, " "));
}

int replay_nodes(const ReplayCommand& command, std::span<const ByteView> files) {
  PrintedTrace trace;
  const sim::ReplayOptions options{.program = kVesperVersion,
                                   .until_event = command.until,
                                   .until_turn = command.until_turn,
                                   .unfinished = command.unfinished,
                                   .trace = command.trace ? &trace : nullptr};
  std::map<std::string, sim::Replayed> usable;
  std::set<int> statuses;
  sim::RunResult drawn;
  for (const auto& [name, file] : std::views::zip(command.recordings, files)) {
    const auto result = sim::replay(file, options);
    if (result.ok()) {
      for (const auto& [earlier, replayed] : usable) {
        if (const std::string why = conflict_of(replayed, result.value()); !why.empty())
          return refuse_input(fmt::format("{} and {} {}", earlier, name, why));
      }
      usable.emplace(name, result.value());
    }
    statuses.insert(judge(command, name, result));
    std::fflush(stdout);
    if (const std::string flaw = flaw_of(result); !flaw.empty() && drawn.violation.empty()) {
      const bool differs = result.ok() && result.value().difference;
      drawn.violation = differs ? "the replay differs" : "the recording is damaged";
      drawn.detail = name + ": " + flaw;
    }
  }
  if (usable.empty()) return kExitBadInput;
  mention_other_lives(command.recordings);
  const std::string title =
      files.size() == 1 ? command.recordings.front() : fmt::format("{} recordings", files.size());
  if (!command.picture_file.empty() &&
      !write_picture_of_replay(files, title, options, drawn, command.picture_file)) {
    return kExitBadInput;
  }
  return statuses.contains(kExitViolation) ? kExitViolation : *statuses.rbegin();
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
