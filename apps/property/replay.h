// The value of VESPER_REPLAY: it names one case of one property.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/property/plan_shape.h"

namespace vesper::property {

inline constexpr const char* kReplayVariable = "VESPER_REPLAY";

struct Replay {
  std::string property;  // as file_name_of gives it
  std::string version;
  std::uint32_t input_sum = 0;  // to notice that a generator has changed
  std::uint64_t seed = 0;       // of the generator
  int size = 0;
  std::vector<std::size_t> shrinks;  // which simpler input each step has taken
  std::optional<PlanShape> shape;    // for a case of the systematic search
};

// Letters, digits and underscores.
std::string file_name_of(const std::string& property);
// The release, and the hash of the sources that determine a run.
std::string this_version();

std::optional<Replay> parse_replay(const std::string& text);
// For a shell: the variable, this program, and its arguments.
std::string command_for(const Replay& replay);

}  // namespace vesper::property
