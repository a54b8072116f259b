// Decides whether a client gets a snapshot as a database of etcd or in vesper's own form
// (apps/manual/etcd/snapshots.md). etcd's tools refuse vesper's form. etcd cannot check every
// password that vesper stores. So the automatic choice is etcd's form only if no user would be
// locked out. If etcd's form is chosen explicitly, locked-out users cause a warning, and the client
// gets vesper's form only if root would be locked out.
#pragma once

#include "core/service/snapshot_converter.h"
#include "net/api/router_options.h"
#include "net/logger.h"

namespace vesper::net::etcd {

// The logger must outlive the result.
service::ChooseConverter converter_for(SnapshotForm form, Logger& logger);

}  // namespace vesper::net::etcd
