// etcd's --wal-dir. A node keeps its WAL in the data directory all the same, so that a changed flag
// or a lost volume cannot separate the WAL from the snapshots. But the operator may count on this
// directory to outlast the other. So the node leaves a marker in it, and does not start empty
// beside that marker or beside a WAL of etcd.
#pragma once

#include "apps/vesperd/options.h"
#include "net/logger.h"

namespace vesper {

// Only reads. Errors: kMismatch, kIo; they say what to do.
Status check_wal_directory(const VesperdOptions& options, net::Logger& logger);
// Blocking, if the marker is missing. A failure is only logged.
void mark_wal_directory(const VesperdOptions& options, net::Logger& logger);

}  // namespace vesper
