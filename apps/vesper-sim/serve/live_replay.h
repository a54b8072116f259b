// Replays a recorded run of `vesper-sim serve` (live.h). Only the cluster runs again; the clients'
// requests come from the recording.
#pragma once

#include "sim/remarks/call_remark.h"
#include "sim/run/runner.h"
#include "sim/serve/recording.h"
#include "sim/service/server.h"

namespace vesper::app {

// Builds the URLs and formats that the simulated members show to real clients. A live run and its
// replay both use this function, so that they behave identically.
sim::Facade facade_of(std::vector<std::string> urls);

// Replays the recording, and checks that the replay has the same hash as the recorded run. With
// `stops_at`, the replay ends after that many events, and the hash is not checked.
// Errors: kInvalid (the recorded scenario is invalid), kDiverged (the hashes differ).
Result<sim::RunResult> replay_live(const sim::recording::Reader& recording,
                                   const sim::Observers& observers,
                                   std::optional<std::uint64_t> stops_at = {});

// Writes the picture of a recording. The picture of a long recording covers only the part around
// the first fault, or the last part if the simulator has evidence against the cluster. If the
// replay passes and `violation` is not empty, the picture shows `violation` as the run's failure.
// The first line of `detail` describes that violation, and any further lines are the end of the
// program's output. Error messages name the file.
Status draw_recording(const std::string& recording, const std::string& picture_file,
                      const std::string& violation = {}, const std::string& detail = {},
                      const sim::CallRemarks& remarks = {});

}  // namespace vesper::app
