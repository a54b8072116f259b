// Lets a test write a scenario as a user would, and run it.
#pragma once

#include <doctest/doctest.h>

#include <string>

#include "sim/run/runner.h"
#include "sim/scenario/parser.h"

namespace vesper::sim::written {

inline Result<Scenario> read(const std::string& body) {
  return parse_scenario("version = 1\nname = 'a'\n" + body, "f");
}

inline Scenario scenario(const std::string& body) {
  const Result<Scenario> parsed = read(body);
  REQUIRE_MESSAGE(parsed.ok(), (parsed.ok() ? body : parsed.error().message));
  return parsed.value();
}

inline RunResult run(const std::string& body, std::uint64_t seed = 1) {
  return run_scenario(scenario(body), {.seed = seed});
}

inline std::string verdict(const RunResult& result) {
  return result.passed ? "pass" : result.violation + ": " + result.detail + "; " + result.found;
}

}  // namespace vesper::sim::written
