// Writes the story of a run for the moments of a picture: the scenario's description, its steps and
// expectations with their times and comments, and what the clients have got. scenario_facts.js and
// clients.js read it.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/base/json_object.h"
#include "sim/run/runner.h"
#include "sim/run/share_text.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/text.h"

namespace vesper::sim {

// Each block of comment lines as one paragraph, by the number of the line directly below it.
inline std::map<std::uint32_t, std::string> comments_above(std::string_view source) {
  std::map<std::uint32_t, std::string> comments;
  std::string block;
  for (std::uint32_t number = 1; !source.empty(); ++number) {
    std::string_view line = source.substr(0, source.find('\n'));
    source.remove_prefix(std::min(line.size() + 1, source.size()));
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (line.starts_with('#')) {
      line.remove_prefix(std::min(line.find_first_not_of("# \t"), line.size()));
      if (!block.empty() && !line.empty()) block += ' ';
      block += line;
    } else if (!block.empty()) {
      comments[number] = std::exchange(block, {});
    }
  }
  return comments;
}

// Each figure comes as the text that the command prints, so that the page computes none.
inline void add_clients_json(const RunResult& result, JsonObject& json) {
  const auto add_time = [&](const char* name, Duration time) {
    json.object(name).add("time", time.nanoseconds() / 1000).add("text", rounded_time(time)).end();
  };
  const auto add_latencies = [&](const auto& figures) {
    add_time("p50", figures.p50);
    add_time("p99", figures.p99);
    add_time("max", figures.max);
  };
  const auto add_outage = [&](const Outage& outage) {
    json.add("from", outage.from.nanoseconds() / 1000).add("to", outage.to.nanoseconds() / 1000);
    json.add("length", rounded_time(outage.length())).add("hasEnded", outage.has_ended);
  };
  if (const std::optional<ClientFigures>& whole = result.clients) {
    const std::uint64_t ended = whole->successes + whole->failures;
    json.object("clients").add("successes", whole->successes).add("operations", ended);
    json.add("share", share_text(whole->successes, ended));
    add_latencies(*whole);
    json.object("longestOutage");
    add_outage(whole->longest_outage);
    json.end().end();
  }
  json.add("hasOpenOutage", result.story.has_open_outage).array("outages");
  for (const Outage& each : result.story.outages) {
    json.object();
    add_outage(each);
    json.end();
  }
  json.end().array("slices");
  for (const TimeSlice& each : result.story.slices) {
    json.object().add("from", each.from.nanoseconds() / 1000);
    json.add("to", each.to.nanoseconds() / 1000).add("successes", each.successes);
    json.add("measured", each.measured);
    add_latencies(each);
    json.end();
  }
  json.end();
}

// Times are in microseconds.
inline RawJson story_json(const Scenario& scenario, const RunResult& result) {
  const Story& story = result.story;
  JsonObject json;
  json.add("description", scenario.description);
  json.add("final", scenario.at_end.that ? scenario.at_end.that->text() : std::string());
  json.object("comments");
  if (scenario.source.value) {
    for (const auto& [line, text] : comments_above(*scenario.source.value))
      json.add(std::to_string(line), text);
  }
  json.end().array("steps");
  for (const StepMoment& step : story.steps) {
    json.object().add("time", step.at.nanoseconds() / 1000).add("line", step.line);
    json.add("name", step.name).add("action", step.action).add("client", step.client);
    json.add("as", step.as).add("shape", step.shape).add("settings", step.settings);
    json.add("nodes", step.nodes).add("round", step.round).add("hasEffect", step.has_effect).end();
  }
  json.end().array("expectations");
  for (const ExpectationMoment& each : story.expectations) {
    json.object().add("time", each.at.nanoseconds() / 1000).add("line", each.line);
    json.add("since", each.since.nanoseconds() / 1000);
    json.add("outcome", static_cast<unsigned>(each.outcome));
    json.add("kind", each.kind).add("that", each.that).add("after", each.after);
    json.add("until", each.until).add("found", each.found).end();
  }
  json.end();
  add_clients_json(result, json);
  return {json.finish()};
}

}  // namespace vesper::sim
