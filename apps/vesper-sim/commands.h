// The commands of vesper-sim; main.cc parses their options. Each returns the program's exit
// status: 0 passed, 1 a violation, 2 bad input, 3 undecided, or interrupted_status().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "apps/vesper-sim/variation.h"
#include "core/base/result.h"
#include "sim/run/runner.h"

namespace vesper::app {

inline constexpr int kExitPassed = 0;
inline constexpr int kExitViolation = 1;
inline constexpr int kExitBadInput = 2;
// No violation was found, but a run has no verdict, for example for lack of memory.
inline constexpr int kExitUndecided = 3;

// Whether the status ends a command's remaining work. A part without a verdict does not.
inline bool is_failure_status(int status) {
  return status != kExitPassed && status != kExitUndecided;
}
// The status of two parts of one command: the first failure, or else the lack of a verdict.
inline int combined_status(int first, int second) {
  return is_failure_status(first) || second == kExitPassed ? first : second;
}

struct RunCommand {
  std::vector<std::string> scenarios;  // files, or names in the scenarios folder; none: random
  bool all = false;                    // every file of the scenarios folder
  std::optional<std::uint64_t> seed;   // instead of the file's seed
  std::string trace_file;              // "-": standard output
  std::string picture_file;
  std::string junit_file;
  std::string drawn_file;  // for the scenario with the choices of its seed
  bool json = false;
  bool strict = false;
  bool real = false;  // on vesperd processes
  Variation variation;
  std::string until;  // a time, the number of an event, or the name of a step; empty: the end
};
int run_command(const RunCommand& command);
// Runs each of them, and prints the total.
class Junit;
class RealRunner;
int run_several(const std::vector<std::string>& names, const RunCommand& command, Junit& junit,
                const RealRunner* real = nullptr);
// A run of a scenario's file with the file's own seed, which a shard has recorded.
struct FinishedRun {
  std::string file;
  sim::RunResult result;
  double wall = 0;
};
// These print what run_several prints: the lines of one run, and the total with its exit status.
void report_finished(const FinishedRun& run, const RunCommand& command, Junit& junit);
int report_total(const std::vector<FinishedRun>& runs, bool json);

struct ReportOptions {
  bool json = false;
  bool matrix = false;
  bool statistics = false;     // print the tables, and the long lists in full
  std::string write_failures;  // a folder for the scenarios of failed seeds
  bool shrink = false;         // also shrink these scenarios
  std::size_t jobs = 1;
  bool range = false;      // print the range of seeds: it was not known before
  Junit* junit = nullptr;  // gets each listed failure, and all passed seeds as one result
};

struct HuntCommand {
  std::vector<std::string> scenarios;  // none: a random one for each seed
  std::string seeds = "1..100";        // A..B
  std::optional<double> minutes;       // instead of `seeds`: run new ones for this time
  ReportOptions report;
  bool strict = false;
  bool real = false;  // on vesperd processes
  bool stop_at_first = false;
  std::string known_failures;  // a folder of scenarios that run first
  std::string junit_file;
  std::string shard;  // I/N: run only this part of the seeds
  std::string out;    // the shard's file, or a folder for it
  Variation variation;
};
int hunt_command(const HuntCommand& command);
// With `shard`: runs only the known failures and seeds that the shard's file lacks. The exit status
// covers all results in that file.
class HuntPlan;
int hunt_shard(const HuntCommand& command, const HuntPlan& whole);

struct ServeCommand {
  std::string scenario;            // empty: three members
  std::vector<std::string> words;  // the user's command; none: serve until a signal
  std::optional<std::uint64_t> seed;
  std::optional<std::string> seeds;  // A..B
  bool no_faults = false;
  bool no_errors = false;
  sim::FaultModel model;
  bool strict = false;
  bool fails_on_remarks = true;
  std::vector<std::string> accepted;  // texts of the failures that do not count
  std::optional<double> run_seconds;  // then a command that still runs is ended, and has passed
  bool has_stand_in = false;
  bool prints_control = false;
  std::vector<std::string> variables;  // NAME or NAME=TEXT
  std::vector<std::string> unset;
  std::optional<double> max_seconds;  // of everything
  std::uint64_t recording_bytes_max = std::uint64_t{256} << 20;
  bool keep_going = false;
  std::size_t jobs = 1;
  bool adapts_jobs = false;       // --jobs auto; `jobs` is then 1
  std::optional<double> timeout;  // of one run, in seconds
  std::optional<double> shrink_seconds;
  std::uint16_t port = 0;  // of the first member; 0: any
  std::string out = "vesper-failures";
  std::string known_failures;  // a folder of scenarios that run first
  std::string progress_file;   // of --resume
  std::string recording;
  std::string picture_file;
  std::string junit_file;
};
int serve_command(const ServeCommand& command);
// What the script `etcd` of `serve --etcd` runs.
inline constexpr std::string_view kStandInWord = "serve-as-etcd";
int stand_in_command(const std::string& socket, const std::vector<std::string>& words);

struct MergeCommand {
  std::vector<std::string> files;  // the files of all shards of a hunt, or their folders
  ReportOptions report;
  std::string junit_file;
};
int merge_command(const MergeCommand& command);

struct ShrinkCommand {
  std::string scenario;               // a file, or a name in the scenarios folder; empty: random
  std::optional<std::uint64_t> seed;  // instead of the file's seed
  std::size_t jobs = 1;
  std::string file;  // output file; empty: named after the scenario
  std::uint64_t seconds = 25;
  std::vector<std::string> cure;  // edits that the result must pass with (sim/shrink/edits.h)
  std::string fixed_program;      // another vesper-sim that the result must pass with
  Variation variation;
};
int shrink_command(const ShrinkCommand& command);

struct DiffCommand {
  std::string first;
  std::string second;                 // empty: the first scenario
  std::optional<std::uint64_t> seed;  // instead of the files' seeds
  Variation variation;                // of the second scenario; with `real`, of both runs
  bool real = false;                  // the second run is the first scenario on vesperd processes
};
int diff_command(const DiffCommand& command);

struct VerifyCommand {
  std::vector<std::string> scenarios;  // none: random ones
  bool all = false;                    // every file of the scenarios folder
  std::string seeds;                   // A..B; empty: each scenario's own
  std::string against;                 // a program of another build; empty: this one
};
int verify_command(const VerifyCommand& command);

// Prints the trace of each event, then a line with its number and hash; at the end, how the run
// ended. verify compares two of these outputs.
inline constexpr std::string_view kTrailEvent = "event ";
inline constexpr std::string_view kTrailEnds = "end ";
inline constexpr std::string_view kTrailUndecided = "end UNDECIDED: ";
struct TrailCommand {
  std::string scenario;               // empty: random
  std::optional<std::uint64_t> seed;  // instead of the file's seed
  std::uint64_t heap = 1;             // different addresses: a run that depends on them differs
};
int trail_command(const TrailCommand& command);

struct BenchCommand {
  bool quick = false;
  std::vector<std::string> only;  // of bench_names(); none: all
};
std::vector<std::string> bench_names();
int bench_command(const BenchCommand& command);

struct ReplayCommand {
  std::vector<std::string> recordings;  // files that vesperd --record or serve --record wrote
  std::optional<std::uint64_t> until;
  std::optional<std::uint64_t> until_turn;
  bool unfinished = false;
  bool trace = false;
  std::string picture_file;
};
int replay_command(const ReplayCommand& command);

struct ListCommand {
  std::string text;  // searches the names and titles of all scenarios
  bool all = false;
};
// Prints the name and title of each scenario. Without a text or `all`, leaves out the bundled
// scenarios that are neither lessons nor incidents.
int list_command(const ListCommand& command);

struct WordsCommand {
  std::string name;  // of an action, a fault of a call or a violation; empty: lists the actions
  bool all = false;  // the list includes the words for vesper's own tests
};
// Lists what the steps of scenarios can do; for one action, also its keys.
int words_command(const WordsCommand& command);

// Checks a client history, one JSON object per line, for linearizability.
int check_command(const std::string& history_file);

}  // namespace vesper::app
