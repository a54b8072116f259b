#include <fmt/format.h>
#include <unistd.h>

#include <memory>

#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/hunt/jobs.h"
#include "apps/vesper-sim/scenario_files.h"
#include "core/base/random.h"
#include "sim/run/trail.h"

namespace vesper::app {

namespace {

// Writes whole events only, so that the last line is complete even if the run is ended.
class TrailWriter final : public sim::TrailReader {
 public:
  void on_event(std::uint64_t event, std::uint64_t hash, std::string_view text) override {
    add(fmt::format("{}{}{} {:016x}\n", text, kTrailEvent, event, hash));
  }
  void add(const std::string& text) {
    out_ += text;
    if (out_.size() >= kBytesAtOnce) flush();
  }
  void flush() {
    write_all(STDOUT_FILENO, out_);
    out_.clear();
  }

 private:
  static constexpr std::size_t kBytesAtOnce = 64 * 1024;
  std::string out_;
};

// Leaves holes of all sizes in the heap, so that the order of addresses depends on `draw`. (Address
// randomization does not change the order: it moves all addresses together.) Keep the blocks that
// are returned.
std::vector<std::unique_ptr<char[]>> scatter_heap(std::uint64_t draw) {
  constexpr std::size_t kBlocks = 20'000;
  constexpr std::uint64_t kBytesMost = 1024;
  RandomStream draws(Random(draw), {.purpose = Purpose::kTest});
  std::vector<std::unique_ptr<char[]>> blocks;
  blocks.reserve(kBlocks);
  for (std::size_t i = 0; i < kBlocks; ++i) {
    blocks.push_back(std::make_unique<char[]>(draws.between(1, kBytesMost)));
  }
  for (std::unique_ptr<char[]>& block : blocks) {
    if (draws.chance_ppm(500'000)) block.reset();
  }
  return blocks;
}

int write_trail(const sim::Scenario& scenario, std::uint64_t seed, LastEvent& last) {
  TrailWriter writer;
  sim::Trail trail(writer);
  const sim::RunResult result = sim::run_scenario(
      scenario, {.seed = seed, .observers = {&trail, &last}, .of_control = {&last}});
  writer.add(fmt::format("{}{} events={} hash={:016x}\n", kTrailEnds,
                         result.passed ? "PASS" : "FAIL", result.counts.events, result.hash));
  writer.flush();
  return result.passed ? kExitPassed : kExitViolation;
}

}  // namespace

int trail_command(const TrailCommand& command) {
  const auto heap = scatter_heap(command.heap);
  const Result<sim::Scenario> loaded = load_or_draw(command.scenario, command.seed);
  if (!loaded.ok()) return refuse_input(loaded.error().message);
  const sim::Scenario& scenario = loaded.value();
  WatchedProcess process([&](WatchedProcess::Shared& shared) {
    return write_trail(scenario, command.seed.value_or(scenario.seed), shared.last);
  });
  if (const std::optional<int> status = process.wait()) return *status;
  const sim::RunResult failure = process.failure();
  if (is_undecided(failure)) {
    fmt::print("{}{}\n", kTrailUndecided, failure.detail);
    return kExitUndecided;
  }
  // verify compares this line too: the other run must end in the same way.
  fmt::print("{}FAIL violation={}: {}, after event {}\n", kTrailEnds, failure.violation,
             failure.detail, failure.event);
  return kExitViolation;
}

}  // namespace vesper::app
