#include "apps/vesper-sim/shrink/turn_comments.h"

#include <fmt/format.h>

#include <cstdio>
#include <sstream>
#include <vector>

#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/hunt/jobs.h"
#include "sim/picture/turn_words.h"
#include "sim/shrink/shrink_parts.h"

namespace vesper::app {

namespace {

// Each line is "TABLE TURN WORDS".
std::vector<sim::TurnDeed> read_deeds(std::FILE* file) {
  std::vector<sim::TurnDeed> deeds;
  std::rewind(file);
  for (std::string line; (line = read_line(file)).ends_with('\n');) {
    std::istringstream in(line);
    sim::TurnDeed& deed = deeds.emplace_back();
    std::getline(in >> deed.table >> deed.turn >> std::ws, deed.words);
  }
  return deeds;
}

}  // namespace

std::string explain_turns(const std::string& text, const sim::Scenario& scenario) {
  if (sim::count_listed(scenario, sim::Grain::kTurn) == 0) return text;
  // The deeds travel in a file, because a run that fails a check returns no result of its own.
  const File file(std::tmpfile());
  if (!file) return text;
  const auto run = [&](std::size_t /*item*/, LastEvent& last) {
    sim::TurnWords words(scenario, [&](const sim::TurnDeed& deed) {
      write_all(fileno(file.get()), fmt::format("{} {} {}\n", deed.table, deed.turn, deed.words));
    });
    return sim::run_scenario(
        scenario, {.seed = scenario.seed, .observers = {&words, &last}, .of_control = {&last}});
  };
  bool has_run = false;
  run_jobs({.items = 1}, run, [&](std::size_t /*item*/, const sim::RunResult& result) {
    has_run = !is_undecided(result);
    return true;
  });
  return has_run ? sim::with_turn_comments(text, scenario, read_deeds(file.get())) : text;
}

}  // namespace vesper::app
