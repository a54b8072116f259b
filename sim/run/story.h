// What a run has done with the lines of its scenario file, for a picture of the run.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "core/base/types.h"
#include "sim/run/client_figures.h"

namespace vesper::sim {

// A step that has happened.
struct StepMoment {
  Instant at;
  std::uint32_t line = 0;     // of its table in the file; 0: not from a file
  std::string name;           // empty if the step has none
  std::string action;         // as in the key `do`
  std::string client;         // for the step of a named client
  std::vector<NodeId> nodes;  // what its key `node` has meant
  std::string as;             // the name that the step gives to the first of `nodes`, if any
  std::string shape;          // for a partition that has one
  std::uint64_t round = 0;    // Step::round
  bool has_effect = true;
  std::string settings;  // see describe_settings()
};

// One application of an expectation. After a repeated step, each round has its own.
struct ExpectationMoment {
  enum class Outcome : std::uint8_t {
    kMet,        // `within` or `eventually`: the condition became true at `at`
    kHeld,       // `always` or `never`: nothing broke it from `since` until `at`
    kFailed,     // at `at`
    kUndecided,  // the run ended first
  };
  Outcome outcome = Outcome::kUndecided;
  Instant since;  // when it began to apply
  Instant at;
  std::uint32_t line = 0;
  std::string kind;   // such as "never" or "within 3s"
  std::string that;   // the condition
  std::string after;  // the name of a step, or empty
  std::string until;  // likewise
  std::string found;  // for kMet and kFailed: the values of the condition at that moment
};

struct Story {
  std::vector<StepMoment> steps;  // in the order in which they happened
  std::vector<ExpectationMoment> expectations;
  std::vector<Outage> outages;
  bool has_open_outage = false;   // the run has stopped or failed during the last outage
  std::vector<TimeSlice> slices;  // empty if only steps make requests
};

}  // namespace vesper::sim
