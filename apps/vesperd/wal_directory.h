// Handles etcd's --wal-dir. A node ignores the flag for its WAL and keeps the WAL in the data
// directory, so that a changed flag or a lost volume cannot separate the WAL from the snapshots.
// But the operator may count on --wal-dir to outlast the data directory. So the node leaves a
// marker in --wal-dir, and refuses to start without data if it finds that marker or a WAL of etcd
// there. With --auto-replace, the marker only keeps the node from bootstrapping a new cluster.
#pragma once

#include "apps/vesperd/options.h"
#include "net/logger.h"

namespace vesper {

// Fails if the data directory has no data although --wal-dir has the marker or a WAL of etcd. With
// --auto-replace, the marker is accepted if the initial cluster has other members. Changes no file.
// Errors: kMismatch, kIo; their messages tell the operator what to do.
Status check_wal_directory(const VesperdOptions& options, net::Logger& logger);
bool has_wal_marker(const VesperdOptions& options);
// Creates the marker if it is missing, which blocks on the disk. A failure is only logged.
void mark_wal_directory(const VesperdOptions& options, net::Logger& logger);

}  // namespace vesper
