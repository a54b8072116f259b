// Writes the picture of a run (sim/picture/picture.h) to a file.
#pragma once

#include <cstdio>
#include <string>

#include "sim/replay/replay.h"
#include "sim/run/runner.h"

namespace vesper::app {

// Repeats the run, in a separate process, and prints where the picture is. `known`: the result of
// the first run, or as much of it as is known: of a run that ended the process, the event and the
// violation. With a null `notes`, prints nothing about the picture. False: the file cannot be
// written.
bool write_picture(const sim::Scenario& scenario, const sim::RunResult& known,
                   const std::string& file, std::FILE* notes = stdout,
                   const std::optional<sim::StopPoint>& stop = {});
// The picture beside a scenario file.
bool write_picture_beside(const sim::Scenario& scenario, const sim::RunResult& known,
                          const std::string& scenario_file, std::FILE* notes = stdout);
// check_outputs() for the scenario that --out names, and for the picture beside that scenario.
Status check_scenario_output(const std::string& scenario_file, const std::string& input = {});
// Repeats a replay that ended with `known`.
bool write_picture_of_replay(ByteView recording, const std::string& name,
                             sim::ReplayOptions options, const sim::Replayed& known,
                             const std::string& file);

}  // namespace vesper::app
