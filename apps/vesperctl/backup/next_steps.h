// Prints the end of a restore or a recovery: what it has created, and how to start the new cluster.
// Standard output gets the summary or one JSON object, and standard error the steps and warnings.
#pragma once

#include <string>

#include "apps/vesperctl/backup/new_cluster.h"
#include "apps/vesperctl/backup/placement.h"
#include "apps/vesperctl/steps.h"

namespace vesper::ctl {

// `first` comes before the usual steps, and is printed with JSON too.
void report_new_cluster(const Restored& made, const OldCluster& old, bool as_json,
                        const Steps& first = {});

// `restore` is the beginning of the command that restores another member to the same state.
void report_new_member(const Restored& made, const NewMember& member, const std::string& restore,
                       bool as_json);

}  // namespace vesper::ctl
