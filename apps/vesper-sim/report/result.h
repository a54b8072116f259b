// Converts the result of a run to members of a JSON object and back. Workers of run_jobs send them
// to their parent, and shard files contain them.
#pragma once

#include "core/base/json_object.h"
#include "sim/check/clients/json_members.h"
#include "sim/run/runner.h"

namespace vesper::app {

using sim::JsonMembers;

void add_remark(const sim::Remark& remark, JsonObject& json);
void add_remarks(const sim::RunResult& result, JsonObject& json);
void add_result(const sim::RunResult& result, JsonObject& json);
sim::RunResult read_result(JsonMembers& in);

}  // namespace vesper::app
