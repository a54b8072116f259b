// Tells the operator what to do with the data directory of a member that the cluster has removed.
// If a substitute has replaced the member only because its volume was missing, the newer data lies
// in another directory of this machine, and a cluster without a quorum depends on that directory.
#pragma once

#include <string>

#include "apps/vesperd/options.h"
#include "core/raft/profile.h"
#include "net/logger.h"

namespace vesper {

struct RemovedMember {
  ClusterId cluster;
  std::string address;
  raft::Urls peers;
};

// Asks the peers about the cluster, which blocks for a few seconds at most, and logs the advice.
// Also leaves a note in the data directory for `vesperctl doctor`.
void explain_removal(const RemovedMember& member, const VesperdOptions& options,
                     net::Logger& logger);
// Deletes that note, because the node serves in a cluster after all.
void forget_removal(const std::string& directory);

}  // namespace vesper
