// The environment of the user's command. The command inherits no variable through which a tool of
// vesper or etcd could find a real cluster or its credentials.
#pragma once

#include <cstdint>
#include <string>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/serve/live.h"
#include "apps/vesper-sim/serve/program.h"

namespace vesper::app {

// The changes to the inherited environment for one run, including those of --env and --unset.
// `stand_in_folder` has the stand-in for etcd (stand_in.h), or is empty.
Program::Variables variables_of(const ServeCommand& command, const news::Ready& ready,
                                std::uint64_t seed, const std::string& stand_in_folder);

// A line that names the variables which serve removes without replacing them. Empty if there are
// none.
std::string note_on_removed_variables(const ServeCommand& command);

// Lines of the form NAME=URLS, for the user of a cluster without a command.
std::string lines_of_endpoints(const news::Ready& ready);

}  // namespace vesper::app
