// The small files that a start leaves in a data directory, beside the identity. None of them holds
// data or a promise, so a directory that has only these files counts as empty.
#pragma once

#include <string_view>

namespace vesper::storage {

// The last usable list of members. A node that has joined needs the list to start when no member
// answers: a new member's Raft log is empty, and --join does not give the node's own address.
inline constexpr const char* kMembersFile = "members";
// The ip list of the last start (net/peers/address_formats.h).
inline constexpr const char* kAddressFile = "addresses";
// A hash of the initial cluster (core/node/members/initial_cluster.h).
inline constexpr const char* kFoundingFile = "initial-cluster";
// A start with --force-new-cluster creates this file, and a start without the flag removes it. The
// flag is ignored while the file exists, so repeated starts with the flag force only one cluster.
inline constexpr const char* kForcedFile = "forced";
// The directory began as an automatic replacement. The file says when, in seconds since 1970.
// Up to release 0.6.0 it had only a 1, and its modification time said when.
inline constexpr const char* kSubstituteFile = "substitute";
// The node has learnt that the cluster has removed the directory's member.
inline constexpr const char* kRemovedFile = "removed";

// A member that is no initial member has called this empty node, so its cluster exists, whatever
// the initial members say at a later start.
inline constexpr const char* kCalledFile = "cluster-exists";
// The node has bootstrapped this directory's cluster, and another cluster has a member at its
// address. A start refuses the directory, because both clusters could acknowledge writes.
inline constexpr const char* kSecondClusterFile = "second-cluster";

// A mount has covered this directory while its node ran. A start refuses the directory, because
// the volume's directory is probably the right one. The operator deletes the marker.
inline constexpr const char* kCoveredMarker = "covered-by-a-mount";
// The mount of this directory has covered one with writes, and this one is empty or of another
// cluster. A start refuses it too, because a node would serve a store without those writes.
inline constexpr const char* kCoveringMarker = "mounted-over-data";

// The two markers of a node with etcd's flags (core/start/facts.h).
inline constexpr const char* kOuterMarker = "has-member-folder";
inline constexpr const char* kInnerMarker = "member/vesper-data-is-in-the-parent-directory";
// A file where etcd needs a folder, so that etcd does not start on this directory.
inline constexpr const char* kEtcdBlocker = "member/snap";

// Also true for the temporary file of a note.
inline bool is_note(std::string_view name) {
  if (name.ends_with(".tmp")) name.remove_suffix(4);
  return name == kMembersFile || name == kAddressFile || name == kFoundingFile ||
         name == kForcedFile || name == kSubstituteFile || name == kRemovedFile ||
         name == kCalledFile || name == kSecondClusterFile;
}

}  // namespace vesper::storage
