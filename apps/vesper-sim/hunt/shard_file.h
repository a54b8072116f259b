// The file with the results of a shard: lines of JSON, each with its own checksum. Lines are only
// appended, so a killed process leaves complete lines and at most one torn line at the end.
// vesper-sim hunt --shard writes and resumes it, vesper-sim merge reads it.
//
//   {"vesper-sim shard":3,"program":"0.1.0","source":"<16 digits>","seeds":"1..300",
//    "scenarios":[{"name":"...","hash":"<16 digits>"}],"shard":0,"shards":2,"runs":150,
//    "marks":["cluster formed",...],"crc":"<8 digits>"}
//   {"run":0,"seed":2,"passed":true,"at":19958334000,"event":5120,"events":5120,"faults":9,
//    "operations":120,"deliveries":2400,"hash":"<16 digits>","marks":[1,0,...],
//    "recovery":[0,53,61],"inputs":[4095,...],"wall":0.131,"crc":"..."}
//   ...
//   {"end":true,"runs":150,"failures":0,"hash":"<16 digits>","crc":"..."}
//
//   vesper-sim shard  format version
//   program, source   version and source hash of the program (source_id.h)
//   scenarios         empty: random ones; the hash is of the scenario's content
//   strict            in the first line, only with --strict
//   remarks           only in a run that has some (sim/run/remark.h)
//   runs              number of runs in this shard
//   at, event         time in ns and event number of the run's end, or of its violation
//   marks             sim/world/marks.h: their names; in a run, how often each was reached
//   inputs            sim/check/coverage/inputs.h: the bit set of the inputs that a run has used
//   recovery          sim/check/liveness/recovery.h: hundredths of election timeouts for each
//                     step, or null
//   wall              seconds that the shard has taken so far, in all processes that ran it
//   crc               CRC-32C of the line up to `,"crc"`
//   end               only in a complete file; failures and hash are of its runs
//
// With --minutes, the first line has "first_seed" and "max_time_ms" in place of "seeds" and "runs".
// Each shard draws its own first seed. With --known-failures, the first line has "known_failures",
// and before the runs comes a line for each known failure of this shard: a run's line with "known",
// the scenario's file, in place of "run", and with the run's own "wall". The last line counts these
// lines in "known".
//
// "stuck" says why a fault kept the cluster from working at the end of a run. A failed run also has
// "violation", "detail", "found" and "replay", its command. So has a run without a verdict, whose
// violation is "undecided" and which is not among the failures. Nor is a random seed with the
// violation of a comparison with a control run, which also has "poorly_served" (poor_service.h).
// (In the file, each object is one line.)
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/hunt/plan.h"
#include "apps/vesper-sim/report/result.h"
#include "core/base/result.h"
#include "sim/run/runner.h"

namespace vesper::app {

// The options of a hunt that its plan does not have.
struct ShardOptions {
  std::uint64_t max_time_ms = 0;  // of each shard; 0 unless the seeds are open
  bool has_known_failures = false;
};

struct ShardHeader {
  std::string program;
  std::string source;
  Seeds seeds;  // of the whole hunt
  std::vector<NamedScenario> scenarios;
  Shard shard;
  bool strict = false;
  ShardOptions options;

  HuntPlan whole() const { return HuntPlan(scenarios, seeds, strict); }
};
ShardHeader header_of(const HuntPlan& whole, Shard shard, ShardOptions options);
// Why the files belong to different hunts or programs, e.g. "seeds 1..200, not 1..300". nullopt if
// at most their shard numbers differ, and the first seeds of a hunt by time.
std::optional<std::string> difference(const ShardHeader& found, const ShardHeader& wanted);
// How far a shard has come: "3 of 8 runs", or in a hunt by time "3 runs in 12 of 60 s".
std::string progress_text(const ShardHeader& header, std::uint64_t runs, double wall);

// Each includes the newline.
std::string header_line(const ShardHeader& header);
std::string known_line(const FinishedRun& run);
std::string run_line(const HuntPlan& part, std::size_t run, const sim::RunResult& result,
                     double wall);
struct ShardEnd {
  std::uint64_t runs = 0;
  std::uint64_t failures = 0;
  std::uint64_t hash = 0;
  std::uint64_t known = 0;
  bool operator==(const ShardEnd&) const = default;
};
std::string end_line(const ShardEnd& end);
// Whether a file with this first line is empty, or ends within a shard's header.
bool is_torn_header(std::string_view line);

// Reads a shard's file from its beginning. Errors name file and line.
class ShardReader {
 public:
  ShardReader(std::FILE* file, std::string path) : file_(file), path_(std::move(path)) {}

  // Call this first, and once.
  Result<ShardHeader> header();
  struct Takers {
    std::function<void(FinishedRun)> known;
    std::function<void(std::size_t run, const sim::RunResult&)> run;
  };
  // Gives all known failures and then all runs to `take`, in order.
  Status read_runs(const Takers& take);

  // After header(): whether the file ends before its header does.
  bool has_not_begun() const { return has_not_begun_; }
  bool is_complete() const { return is_complete_; }
  std::uint64_t runs() const { return so_far_.runs; }
  double wall() const { return wall_; }
  // The size of all complete lines. A torn one may follow them.
  std::uint64_t whole_bytes() const { return whole_bytes_; }
  // An error at the line that was read last, or at the line after it.
  Error error(const std::string& what) const;
  Error error_behind(const std::string& what) const;

 private:
  // The next line, after checking its checksum; nullopt at the end of the complete lines.
  Result<std::optional<std::string>> line();
  Status take_known(JsonMembers& in, const Takers& take);
  Status take_run(JsonMembers& in, const Takers& take);
  Status take_end(JsonMembers& in);

  std::FILE* file_;
  std::string path_;
  std::uint64_t number_ = 0;
  std::uint64_t whole_bytes_ = 0;
  std::optional<HuntPlan> part_;
  ShardEnd so_far_;
  double wall_ = 0;
  bool has_not_begun_ = false;
  bool is_complete_ = false;
};

}  // namespace vesper::app
