// Decides which form of a snapshot a client gets (apps/manual/SNAPSHOTS.md). etcd's tools refuse
// vesper's own form. So a file that would lock its users out of etcd is never sent without a sign.
#pragma once

#include "core/service/snapshot_converter.h"
#include "net/api/router_options.h"
#include "net/logger.h"

namespace vesper::net::etcd {

// The logger must outlive the result.
service::ChooseConverter converter_for(SnapshotForm form, Logger& logger);

}  // namespace vesper::net::etcd
