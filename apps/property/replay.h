// Formats and parses the environment variable VESPER_REPLAY, which selects one case of a property
// test to run again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/property/plan_shape.h"

namespace vesper::property {

inline constexpr const char* kReplayVariable = "VESPER_REPLAY";

struct Replay {
  std::string property;  // the property's name, converted by file_name_of()
  std::string version;
  std::uint32_t input_sum = 0;  // a checksum of the input, to detect a changed generator
  std::uint64_t seed = 0;       // the seed of RapidCheck's generator
  int size = 0;
  std::vector<std::size_t> shrinks;  // for each shrinking step, the index of the chosen candidate
  std::optional<PlanShape> shape;    // set only for a case that PairSearch has planned
};

// Converts a property's name into a file name with only letters, digits and underscores.
std::string file_name_of(const std::string& property);
// Returns vesper's release, and a hash of the source files that can affect a simulated run.
std::string this_version();

std::optional<Replay> parse_replay(const std::string& text);
// The shell command that replays the case: it sets VESPER_REPLAY, and runs this program with its
// current arguments.
std::string command_for(const Replay& replay);

}  // namespace vesper::property
