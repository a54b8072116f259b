#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <map>

#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/catalog.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/hunt/plan.h"
#include "apps/vesper-sim/interrupt.h"
#include "apps/vesper-sim/progress.h"
#include "apps/vesper-sim/scenario_files.h"

namespace vesper::app {

namespace {

struct Item {
  std::string scenario;               // empty: random, from the seed
  std::optional<std::uint64_t> seed;  // nullopt: the file's own

  std::string text() const {
    const std::string by_seed = seed ? fmt::format(" seed={}", *seed) : "";
    return fmt::format("scenario={}{}", scenario.empty() ? "hunt" : scenario, by_seed);
  }
};

// One of the two processes: it runs the item and prints its trail.
class Told {
 public:
  Told(const std::string& program, const Item& item, std::uint64_t heap);
  ~Told();
  Told(const Told&) = delete;
  Told& operator=(const Told&) = delete;

  // Reads the next event: its trace, and the line that ends it. The last line says how the run
  // ended; it is empty if the process ended unexpectedly.
  void read_event();

  std::string trace;
  std::string line;

 private:
  pid_t pid_ = -1;
  File in_;
};

Told::Told(const std::string& program, const Item& item, std::uint64_t heap) {
  const std::string heap_text = std::to_string(heap);
  std::vector<std::string> words{program, "trail", "--heap", heap_text};
  if (!item.scenario.empty()) {
    // Given the name, another build would take its own file.
    const Result<std::string> file = find_scenario(item.scenario);
    words.push_back(file.ok() ? file.value() : item.scenario);
  }
  if (item.seed) words.insert(words.end(), {"--seed", std::to_string(*item.seed)});
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);

  int ends[2];
  // Closed on exec: if the other process inherited the pipe, reading from it would never end.
  VESPER_CHECK(pipe2(ends, O_CLOEXEC) == 0);
  pid_ = fork();
  if (pid_ == 0) {
    dup2(ends[1], STDOUT_FILENO);
    // Makes runs differ if they read memory before writing it.
    setenv("MALLOC_PERTURB_", heap_text.c_str(), 1);
    execv(program.c_str(), arguments.data());
    _exit(kExitBadInput);
  }
  close(ends[1]);
  in_.reset(fdopen(ends[0], "r"));
  VESPER_CHECK(in_ != nullptr);
}

Told::~Told() {
  if (pid_ < 0) return;
  kill(pid_, SIGKILL);  // its output is complete, or not needed any more
  waitpid(pid_, nullptr, 0);
}

void Told::read_event() {
  trace.clear();
  for (line = read_line(in_.get()); !line.empty(); line = read_line(in_.get())) {
    if (line.starts_with(kTrailEvent) || line.starts_with(kTrailEnds)) return;
    trace += line;
  }
}

std::string how_it_ended(const Told& told) {
  if (told.line.empty()) return "ended unexpectedly\n";
  if (told.line.starts_with(kTrailEvent)) return "continues\n";
  return told.line.substr(kTrailEnds.size());
}

enum class Compared : std::uint8_t { kSame, kDifferent, kUndecided, kInterrupted };

// Compares the two runs of one item. They also differ if one did not reach its end.
Compared run_twice(const Item& item, const std::string& against) {
  const std::string own = "/proc/self/exe";
  Told first(own, item, 1);
  Told second(against.empty() ? own : against, item, 2);
  std::string before;  // the trace of the last event
  std::uint64_t event = 0;
  ProgressTimer timer;
  while (!is_interrupted()) {
    first.read_event();
    second.read_event();
    if (first.line != second.line || !first.line.starts_with(kTrailEvent)) break;
    before = first.trace;
    ++event;
    if (timer.take_turn())
      fmt::print(stderr, "progress: {} event={}, {:.0f} s\n", item.text(), event, timer.seconds());
  }
  if (is_interrupted()) return Compared::kInterrupted;
  for (const Told* const told : {&first, &second}) {
    if (!told->line.starts_with(kTrailUndecided)) continue;
    fmt::print("UNDECIDED {}: {}", item.text(), told->line.substr(kTrailUndecided.size()));
    return Compared::kUndecided;
  }
  if (first.line == second.line && !first.line.empty()) {
    fmt::print("SAME {} {}", item.text(), how_it_ended(first));
    return Compared::kSame;
  }
  if (first.line.starts_with(kTrailEvent) && second.line.starts_with(kTrailEvent)) {
    fmt::print("DIFFER {} event={}: the first event that differs\n", item.text(), event + 1);
    fmt::print("  the event before it:\n{}  in the first run:\n{}  in the second run:\n{}", before,
               first.trace, second.trace);
    return Compared::kDifferent;
  }
  fmt::print(
      "DIFFER {} event={}: after this event, the runs end differently, or one ends too early\n"
      "  the first run: {}  the second run: {}",
      item.text(), event, how_it_ended(first), how_it_ended(second));
  return Compared::kDifferent;
}

// Without `seeds`, each scenario runs with its own seed.
int verify_all(const std::vector<std::string>& names, const std::optional<Seeds>& seeds,
               const std::string& against) {
  const std::uint64_t each = seeds ? seeds->count() : 1;
  const std::uint64_t wanted = names.size() * each;
  std::map<Compared, std::uint64_t> counts;
  std::uint64_t runs = 0;
  for (; runs < wanted; ++runs) {
    Item item{.scenario = names[runs / each], .seed = {}};
    if (seeds) item.seed = seeds->first + runs % each;
    const Compared compared = run_twice(item, against);
    if (compared == Compared::kInterrupted) break;
    ++counts[compared];
    std::fflush(stdout);
  }
  if (runs < wanted) fmt::print("interrupted after {} of {} runs\n", runs, wanted);
  const std::uint64_t undecided = counts[Compared::kUndecided];
  fmt::print("verified: {} runs, each twice: {} the same, {} differ{}\n", runs,
             counts[Compared::kSame], counts[Compared::kDifferent],
             undecided == 0 ? "" : fmt::format(", {} undecided", undecided));
  if (counts[Compared::kDifferent] > 0) return kExitViolation;
  if (runs < wanted) return interrupted_status();
  return undecided > 0 ? kExitUndecided : kExitPassed;
}

}  // namespace

int verify_command(const VerifyCommand& command) {
  std::optional<Seeds> seeds;
  if (!command.seeds.empty()) {
    seeds = parse_seeds(command.seeds);
    if (!seeds)
      return refuse_input(
          fmt::format("--seeds: expected A..B with A <= B, not \"{}\"", command.seeds));
    note_single_seed(command.seeds);
  }
  std::vector<std::string> names = command.all ? scenario_files() : command.scenarios;
  if (names.empty() && !seeds) {
    return refuse_input(
        "nothing to verify: name a scenario, or use --all, or --seeds for the random scenarios "
        "that hunt draws");
  }
  for (const std::string& name : names) {
    const Result<sim::Scenario> loaded = load_scenario(name);
    if (loaded.ok()) continue;
    return refuse_input(loaded.error().message);
  }
  if (!command.against.empty() && access(command.against.c_str(), X_OK) != 0)
    return refuse_input(fmt::format("--against: {} is not a program", command.against));
  if (names.empty()) names.emplace_back();
  catch_interrupts();
  return verify_all(names, seeds, command.against);
}

}  // namespace vesper::app
