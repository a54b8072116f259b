// Writes the picture of a run (sim/picture/picture.h) to a file.
#pragma once

#include <cstdio>
#include <span>
#include <string>
#include <vector>

#include "sim/replay/replay.h"
#include "sim/replay/surroundings.h"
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

// Draws recordings of vesperd on one time line (sim/replay/timeline.h). `result`: what is wrong
// with them, if anything.
bool write_picture_of_replay(std::span<const ByteView> recordings, const std::string& name,
                             const sim::ReplayOptions& options, const sim::RunResult& result,
                             const std::string& file);

using sim::Surroundings;
// Writes the picture of a run on real processes. `recordings` are the files of all lives of all
// nodes. A file that is missing or unusable is left out, and standard error says so.
bool write_picture_of_real_run(const std::vector<std::string>& recordings,
                               const Surroundings& around, const std::string& file);
// Why the picture lacks all or a part of this recording; empty if the replay has passed.
std::string flaw_of(const Result<sim::Replayed>& replayed);

}  // namespace vesper::app
