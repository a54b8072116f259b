// Decides whether a client gets a snapshot as a database of etcd or in vesper's own form, which
// etcd's tools refuse (apps/manual/SNAPSHOTS.md). etcd cannot check every password that vesper
// stores. If users would be locked out of etcd, the client gets vesper's form, or the node logs a
// warning.
#pragma once

#include "core/service/snapshot_converter.h"
#include "net/api/router_options.h"
#include "net/logger.h"

namespace vesper::net::etcd {

// The logger must outlive the result.
service::ChooseConverter converter_for(SnapshotForm form, Logger& logger);

}  // namespace vesper::net::etcd
