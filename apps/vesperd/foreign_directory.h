// Keeps a node from serving an empty store beside the data that its operator meant: in etcd's data
// directory, in a folder above a node's directory, or beside a backup. It only reads. Content that
// it does not recognize, such as lost+found or the ip list, is harmless.
#pragma once

#include <string>

#include "core/base/result.h"
#include "core/base/types.h"

namespace vesper {

// The core reads these, and reports a log without an identity as damage.
bool has_files_of_a_node(const std::string& directory);

// A directory that is missing, or already has a node's identity, passes. Errors: kMismatch; it says
// what to do.
Status refuse_foreign_directory(const std::string& directory, NodeId node);

// Refuses a new data directory directly inside another one, as after a restore to /var/lib/etcd
// for a node that uses /var/lib/etcd/default. Errors: kMismatch.
Status refuse_nested_directory(const std::string& directory);

// A node's directory beside a new one, or "". The default of --data-dir contains --name, so a host
// that was renamed leaves its data there.
std::string neighbour_with_data(const std::string& directory);

}  // namespace vesper
