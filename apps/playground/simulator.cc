// What JavaScript can call in the simulator's WebAssembly build. Each function takes the text of a
// scenario. Its result is valid until the next call; "error: ..." means that the text is invalid.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>

#include "sim/picture/picture.h"
#include "sim/scenario/parser.h"

namespace vesper::sim {
namespace {

template <class Use>
const char* with_scenario(const char* text, Use use) {
  static std::string answer;
  const Result<Scenario> parsed = parse_scenario(text, "scenario");
  answer = parsed.ok() ? use(parsed.value()) : "error: " + parsed.error().message;
  return answer.c_str();
}

}  // namespace

extern "C" const char* vesper_hash(const char* text) {
  return with_scenario(text, [](const Scenario& scenario) {
    const RunResult result = run_scenario(scenario, {.seed = scenario.seed});
    return fmt::format("{} {:016x}", result.passed ? "PASS" : "FAIL", result.hash);
  });
}

// The first run finds out how many events the picture has to skip.
extern "C" const char* vesper_picture(const char* text) {
  return with_scenario(text, [](const Scenario& scenario) {
    const RunResult known = run_scenario(scenario, {.seed = scenario.seed, .tells_story = true});
    Picture picture(known.event - std::min(known.event, Picture::kEventsMost));
    picture.keep_states_of(known.story);
    picture.set_scenario(scenario);
    const RunResult result = run_scenario(
        scenario, {.seed = scenario.seed, .observers = {&picture}, .tells_story = true});
    return fmt::format(R"({{"machines":{},"milliseconds":{},"warnings":{},"run":{}}})",
                       drawn(scenario, scenario.seed).cluster.machines(),
                       scenario.duration.nanoseconds() / 1'000'000, scenario.warnings.value,
                       picture.json(scenario.name, result));
  });
}

}  // namespace vesper::sim
