// Repeats the cluster's side of a live run from its recording.
#pragma once

#include "sim/remarks/call_remark.h"
#include "sim/run/runner.h"
#include "sim/serve/recording.h"
#include "sim/service/server.h"

namespace vesper::app {

// The same for a run and its replay.
sim::Facade facade_of(std::vector<std::string> urls);

// If it stops early, it cannot compare the hash.
// Errors: kInvalid (its scenario), kDiverged (the replay has another hash).
Result<sim::RunResult> replay_live(const sim::recording::Reader& recording,
                                   const sim::Observers& observers,
                                   std::optional<std::uint64_t> stops_at = {});

// Writes the picture of a recording: of a long one, the part around its first fault. It shows this
// violation, unless that is empty or the cluster's side has one of its own. Further lines of the
// detail are the end of the program's output. Errors name the file.
Status draw_recording(const std::string& recording, const std::string& picture_file,
                      const std::string& violation = {}, const std::string& detail = {},
                      const sim::CallRemarks& remarks = {});

}  // namespace vesper::app
