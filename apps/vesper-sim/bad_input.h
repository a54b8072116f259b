// How a command of vesper-sim ends on bad input.
#pragma once

#include <fmt/format.h>

#include "apps/vesper-sim/commands.h"

namespace vesper::app {

// Prints the reason, and returns the exit status.
inline int refuse_input(std::string_view why) {
  fmt::print(stderr, "{}\n", why);
  return kExitBadInput;
}

}  // namespace vesper::app
