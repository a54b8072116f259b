// Shrinks one failing run and writes the smaller scenario, for `vesper-sim shrink` and `--shrink`.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "sim/scenario/scenario.h"

namespace vesper::app {

struct ShrinkJob {
  sim::Scenario scenario;  // without random ranges (sim::drawn)
  std::string name;        // of the original, for messages
  std::size_t processes = 1;
  std::string file;  // output file
  // Wall-clock limit, after which the smallest scenario found so far is the result.
  double seconds = 25;
  // What makes the scenario pass, and must make the result pass too: edits (sim/shrink/edits.h),
  // and another build of vesper-sim.
  std::vector<std::string> cure;
  std::string fixed_program;
};
// Prints what was removed, and how to run the smaller scenario. The exit status: kExitViolation if
// the scenario fails, as it should; kExitBadInput if it passes, if the file cannot be written, or
// if two runs of the smaller scenario differ.
int shrink_and_write(const ShrinkJob& job);

}  // namespace vesper::app
