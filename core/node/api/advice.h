// Sentences of advice that the node's errors and the tools share, so that an operator reads the
// same repair everywhere. None ends with a full stop.
#pragma once

#include <string>

#include "core/base/shell_word.h"

namespace vesper::node {

// Follows the statement that a member's node has an empty data directory.
inline constexpr const char* kRepairOfLostDisk =
    "Check --data-dir, and that its volume is mounted. If the data is lost for good, add "
    "--auto-replace to this node's command (or use vesperctl member replace). That needs a quorum "
    "of the other members; without one, ask vesperctl doctor";

// Follows the statement that another cluster has a member at the address of a bootstrapped node.
inline constexpr const char* kRepairOfSecondCluster =
    "This node has probably bootstrapped a second cluster on an empty directory. Check --data-dir, "
    "and that its volume is mounted. Keep this directory, which may have writes that the other "
    "cluster lacks. If the member's data is lost for good, start the node on an empty directory "
    "with --auto-replace. If instead this node's cluster is the right one, stop the other "
    "cluster's members, and delete the file second-cluster in the data directory";

// A node that has started beside its volume has left its data where nobody expects any.
inline constexpr const char* kWhereDirectoriesHide =
    "A node logs its data directory at each start: look at every such path, and beneath its mount "
    "point (mount --bind / /mnt shows what a mount hides)";

// Follows the word "waits" for the empty node at this client URL. A boot without the volumes looks
// like a first start, so the warning comes before the command.
inline std::string waits_for_init(const std::string& url) {
  return "for a request to bootstrap a cluster. If this cluster has run before, its data is "
         "missing: check --data-dir, and that its volume is mounted. Only for a new, empty "
         "cluster, start all nodes and run: vesperctl init " +
         shell_word(url);
}

// The words with which a node ignores a candidate from the other side of a fork. The runtime looks
// for them, to report a fork that has left no quorum.
inline constexpr const char* kCandidateOfFork = "has another history than this node";

// Why a node with data of an older cluster version serves nobody yet, and what to do.
inline constexpr const char* kWaitsForMigration =
    "waits for the migration of its data, which needs a majority of upgraded members with room on "
    "their disks";

}  // namespace vesper::node
