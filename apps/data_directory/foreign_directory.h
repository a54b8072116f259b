// Keeps a node from starting with an empty store when its operator meant it to serve existing data.
// The checks refuse a data directory that belongs to etcd, contains a node's directory, or holds a
// backup. They change no file, and ignore unknown content such as lost+found or the ip list.
#pragma once

#include <string>

#include "core/base/result.h"
#include "core/node/members/initial_cluster.h"

namespace vesper {

// Whether `directory` has a node's identity, a log segment or a restore in progress. The core
// checks these files itself, and reports a log without an identity as damage.
bool has_files_of_a_node(const std::string& directory);

// Refuses a directory with foreign data, as described above. A directory that is missing, or
// already has a node's files, passes. Errors: kMismatch; the message says what to do.
Status refuse_foreign_directory(const std::string& directory, NodeId node);

// Refuses a directory without data whose parent is a node's data directory. That happens if a
// backup is restored to /var/lib/etcd, but the node uses /var/lib/etcd/default. Errors: kMismatch.
Status refuse_nested_directory(const std::string& directory);

// The container image works in /var/lib/etcd, as etcd's does, but a pod may mount its volume at
// /var/lib/vesper. Refuses a relative directory without data if the same path below /var/lib/vesper
// has files, or if only that folder is a volume. Errors: kMismatch.
Status refuse_missed_volume(const std::string& directory);

// If `directory` has no data, returns a sibling directory with the data of an n0. Otherwise, or if
// there is no such sibling, returns "". Renaming a node can leave its data in a sibling, because
// the default of --data-dir contains --name.
std::string neighbour_with_data(const std::string& directory);

// If `directory` is named after the member, as the default NAME.etcd is, returns a sibling with the
// data of the initial member that `own` describes. Beside the default directory of a single member
// that is not on loopback, any stopped single member counts. Otherwise returns "".
std::string directory_under_other_name(const std::string& directory,
                                       const node::MemberIdentity& own);

}  // namespace vesper
