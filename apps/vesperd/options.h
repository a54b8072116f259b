// Parses and checks the command line of vesperd, which has its own options or those of etcd
// (apps/etcd_flags).
#pragma once

#include <optional>

#include "apps/vesperd_options.h"

namespace vesper {

// Either the options, or the exit status if there is nothing to run: 0 after --help and --version,
// 2 for bad usage or input (reported on standard error).
struct ParsedVesperdOptions {
  std::optional<VesperdOptions> options;
  int exit_status = 0;
};
ParsedVesperdOptions parse_vesperd_options(int argc, const char* const* argv);

}  // namespace vesper
