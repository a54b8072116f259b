// Implements `vesper-sim serve` (apps/manual/simulate/serve.md): checks the options, and
// starts the runs of the known failures and the search (search.h).
#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>

#include <cstring>
#include <filesystem>

#include "apps/output_file.h"
#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/catalog.h"
#include "apps/vesper-sim/scenario_files.h"
#include "apps/vesper-sim/serve/causes.h"
#include "apps/vesper-sim/serve/progress_file.h"
#include "apps/vesper-sim/serve/reduce.h"
#include "apps/vesper-sim/serve/search.h"
#include "apps/vesper-sim/serve/variables.h"
#include "core/base/text.h"

namespace vesper::app {

namespace {

// A search without --seeds runs at least these seeds.
constexpr Seeds kServedSeeds{1, 20};

// Whether the file or folder is writable, or can be created. If the result is false, errno says
// why.
bool is_writable(const std::filesystem::path& path, bool is_folder) {
  if (std::error_code error; !is_folder && std::filesystem::is_directory(path, error)) {
    errno = EISDIR;
    return false;
  }
  if (access(path.c_str(), W_OK) == 0) return true;
  if (errno != ENOENT) return false;
  const std::filesystem::path parent = path.has_parent_path() ? path.parent_path() : ".";
  return is_folder && parent != path ? is_writable(parent, true)
                                     : access(parent.c_str(), W_OK) == 0;
}

// An unknown placeholder is not an error, because the user's command may interpret braces itself.
void warn_of_unknown_placeholders(const std::string& variable) {
  const std::vector<std::string> known{"{endpoints}", "{url}", "{host}", "{port}"};
  for (auto at = variable.find('{'); at != std::string::npos; at = variable.find('{', at + 1)) {
    std::size_t end = at + 1;
    while (is_letter(variable[end]) || variable[end] == '_') ++end;
    const std::string word = variable.substr(at, end + 1 - at);
    if (!word.ends_with('}') || word == "{}" || std::ranges::count(known, word) > 0) continue;
    fmt::print(stderr, "warning: --env: the unknown placeholder {} is not replaced{}\n", word,
               suggestion(word, known));
  }
}

// Returns what is wrong with the options.
std::optional<std::string> check_options(const ServeCommand& command, const ServedSearch& search) {
  const bool has_words = !command.words.empty();
  const sim::Scenario& base = search.scenario;
  if (search.seeds.count() > 1 && !has_words)
    return "--seeds needs a command after --. Without one, use --seed";
  if (!has_words && (command.has_stand_in || command.max_seconds || !command.variables.empty()))
    return "--etcd, --env and --max-time need a command after --";
  if (!has_words && command.run_seconds) return "--run-for needs a command after --";
  if (!std::ranges::all_of(command.accepted, can_be_accepted))
    return "--accept: give a word of the program's message, or of its test's name. Words with "
           "digits are ignored";
  if (!has_words && (!command.known_failures.empty() || !command.progress_file.empty()))
    return "--known-failures and --resume need a command after --";
  if (!command.progress_file.empty() && has_faults(base))
    return "--resume continues a plan of faults, but the scenario has its own faults";
  if (command.no_errors && has_faults(base))
    return "--no-errors limits what seeds draw, but the scenario has its own faults";
  if (auto wrong = sim::check_call_model(command.model)) return wrong;
  if (command.no_errors && !command.model.with.empty())
    return "--no-errors leaves out the faults that --with adds: remove one of them";
  if (command.model != sim::FaultModel() && has_faults(base))
    return "the options for kinds and lengths limit what seeds draw, but the scenario has its own "
           "faults";
  if (command.jobs > 1 && command.port != 0)
    return "runs at the same time cannot share --port: remove it, or --jobs";
  if (command.no_faults && has_faults(without_faults(sim::drawn(base, search.seeds.first))))
    return fmt::format("--no-faults: other lines of {} refer to its faults, so remove them there",
                       command.scenario);
  if (const auto files = static_cast<long>(4 * command.jobs + 32); files > sysconf(_SC_OPEN_MAX))
    return fmt::format("--jobs {} needs {} open files: see ulimit -n", command.jobs, files);
  const Status outputs = check_outputs({{"--html", command.picture_file, OutputKind::kPicture},
                                        {"--record", command.recording, OutputKind::kRecording},
                                        {"--junit", command.junit_file, OutputKind::kJunit}});
  if (!outputs.ok()) return outputs.error().message;
  // Check the output paths now, so that a bad path does not waste the runs.
  for (const std::string& path : {command.junit_file, command.recording, command.picture_file,
                                  command.out == ServeCommand().out ? "" : command.out + "/."}) {
    if (!path.empty() && !is_writable(path, path.ends_with("/.")))
      return fmt::format("{}: cannot be written: {}", path, std::strerror(errno));
  }
  if (command.progress_file.empty()) return std::nullopt;
  const std::filesystem::path plan = behind_links(command.progress_file);
  if (!is_writable(plan, false) && (errno != ENOENT || !is_writable(plan.parent_path(), true)))
    return fmt::format("{}: cannot be written: {}", command.progress_file, std::strerror(errno));
  return std::nullopt;
}

// Runs each saved failure once. Returns the exit status.
int replay_known_failures(const ServeCommand& command, Junit& junit) {
  const std::string& folder = command.known_failures;
  if (folder.empty()) return kExitPassed;
  // A search creates the folder for its own failures only when it has one.
  const auto is_out = std::filesystem::path(folder + "/").lexically_normal() ==
                      std::filesystem::path(command.out + "/").lexically_normal();
  if (std::error_code error; !std::filesystem::is_directory(folder, error) && !is_out)
    return refuse_input(fmt::format("--known-failures: {} is not a folder", folder));
  const Result<std::vector<std::string>> files = known_failures_in(folder);
  if (!files.ok()) return refuse_input(files.error().message);
  const double start = wall_seconds();
  int status = kExitPassed;
  for (const std::string& file : files.value()) {
    const Result<sim::Scenario> loaded = load_scenario(file, sim::ScenarioUse::kServe);
    if (!loaded.ok()) return refuse_input(loaded.error().message);
    ServeCommand replay = command;
    replay.scenario = file;
    replay.no_faults = false;
    replay.progress_file.clear();
    if (replay.max_seconds) *replay.max_seconds -= wall_seconds() - start;
    const std::uint64_t seed = loaded.value().seed;
    const int one = run_search(
        replay, {.scenario = loaded.value(), .seeds = {seed, seed}, .is_known_failure = true},
        junit);
    status = combined_status(status, one);
    if (Trials::interruption() != 0 || (is_failure_status(status) && !command.keep_going)) break;
  }
  return status;
}

}  // namespace

int serve_command(const ServeCommand& command) {
  // Open /dev/null for each closed standard stream, so that no socket gets the descriptor 0, 1 or
  // 2.
  for (int file = 0; file <= STDERR_FILENO; ++file) {
    if (fcntl(file, F_GETFD) < 0) open("/dev/null", O_RDWR);
  }
  const bool has_file = !command.scenario.empty();
  const bool has_words = !command.words.empty();
  if (std::error_code error; std::filesystem::is_directory(command.scenario, error))
    return refuse_input(fmt::format(
        "{} is a folder. To replay the failures in it, use --known-failures", command.scenario));
  const Result<sim::Scenario> loaded =
      has_file ? load_scenario(command.scenario, sim::ScenarioUse::kServe)
               : sim::Scenario{.name = "serve", .cluster = {.nodes = 3}};
  if (!loaded.ok())
    return refuse_input(loaded.error().message +
                        (has_words ? "" : "\nA command to test comes after --"));
  const sim::Scenario& base = loaded.value();
  const bool draws =
      !command.no_faults && !has_faults(base) && (has_words || command.seed || command.seeds);
  const std::uint64_t seed = command.seed.value_or(base.seed);
  const std::optional<Seeds> seeds = command.seeds            ? parse_seeds(*command.seeds)
                                     : draws && !command.seed ? kServedSeeds
                                                              : Seeds{seed, seed};
  if (!seeds) return refuse_input("--seeds: expected A..B with A <= B, such as 1..20");
  if (command.seeds) note_single_seed(*command.seeds);
  std::ranges::for_each(command.variables, warn_of_unknown_placeholders);
  const ServedSearch search{.scenario = base, .seeds = *seeds, .draws = draws};
  if (const auto wrong = check_options(command, search)) return refuse_input(*wrong);
  if (has_words) print_as_text(note_on_removed_variables(command), STDERR_FILENO);
  Junit junit;
  const double start = wall_seconds();
  int status = replay_known_failures(command, junit);
  const bool has_folder = !command.known_failures.empty();
  const Result<std::vector<std::string>> known = known_failures_in(command.known_failures);
  const bool has_known_failures = known.ok() && !known.value().empty();
  if (has_folder && !has_known_failures && status == kExitPassed)
    print_as_text(fmt::format("note: {} has no scenario to replay\n", command.known_failures));
  // With --no-faults, the replays of known failures take the place of the run without faults.
  const bool has_search = !has_known_failures || !command.no_faults;
  if (!is_failure_status(status) && Trials::interruption() == 0 && has_search) {
    ServeCommand rest = command;
    if (rest.max_seconds) *rest.max_seconds -= wall_seconds() - start;
    status = combined_status(status, run_search(rest, search, junit));
  }
  status = junit.finish(command.junit_file, status);
  if (const int number = Trials::interruption(); number != 0 && has_words) {
    signal(number, SIG_DFL);  // die by the signal, so that a calling shell loop ends too
    raise(number);
  }
  return status;
}

}  // namespace vesper::app
