// What one look at the path of the data directory shows, and which paths a node refuses.
//
// Two kinds of marker show that a member has had data, for a node with etcd's flags:
// - etcd keeps all its data in DIR/member, so its runbooks delete, copy or swap only that folder. A
//   node keeps its files beside the folder. It creates an inner marker in DIR/member, and then an
//   outer marker in DIR, and refuses to start if only the files or only the folder are gone.
//   The node also creates a file DIR/member/snap. etcd needs a folder of that name, so etcd exits
//   instead of serving an empty store beside the node's files.
// - The WAL stays in the data directory even with --wal-dir, so that a changed flag or a lost
//   volume cannot separate it from the snapshots. But the operator may count on --wal-dir to
//   outlast the data directory, so the node leaves a marker there too.
#pragma once

#include <optional>
#include <string>

#include "core/start/intent.h"
#include "core/start/place.h"

namespace vesper::node {

// A file in --wal-dir which shows that a member has used that folder.
struct WalTrace {
  std::string file;
  bool is_of_etcd = false;  // a WAL; otherwise vesper's marker
};

// The node's own files, once the directory is prepared (directory.h).
struct OwnFiles {
  std::optional<storage::Identity> identity;
  std::optional<PeerAnswer> members;  // storage::kMembersFile
  std::string founding_line;          // storage::kFoundingFile
  bool was_called = false;            // storage::kCalledFile
  bool is_second_cluster = false;     // storage::kSecondClusterFile

  bool has_data() const { return identity && identity->formed(); }
};

struct DirectoryFacts {
  std::string path;
  // A mount point at or above the path whose volume is missing. If set, the only other fact
  // is `has_node_files`.
  std::string missing_mount = {};
  bool has_node_files = false;  // an identity, a log segment, or a restore or retirement under way
  bool has_inner_marker = false;
  bool has_outer_marker = false;
  bool has_covered_marker = false;   // storage::kCoveredMarker
  bool has_covering_marker = false;  // storage::kCoveringMarker
  // Whether `etcdutl snapshot restore` has just made the folder `member`, or why that is unusable.
  Result<bool> is_restored_by_etcd = false;
  // The next three say why the directory would be the wrong one.
  Status foreign_data = {};  // it holds data of another program, a backup or a node's directory
  Status nesting = {};       // it is inside another node's directory
  Status last_writes = {};   // it is an outdated copy of a directory that has vanished
  // Nullopt: there is no --wal-dir, or it has no trace of a member.
  Result<std::optional<WalTrace>> wal_trace = std::optional<WalTrace>();
  // If the directory is named after the member: a sibling that may have this member's data.
  std::string under_other_name = {};
  std::string neighbour = {};       // any sibling directory with a node's data
  std::string retired_folder = {};  // in the directory (core/storage/retirement.h)
  std::optional<OwnFiles> own = {};

  bool has_wal_marker() const {
    return wal_trace.ok() && wal_trace.value() && !wal_trace.value()->is_of_etcd;
  }
};

// Whether a file of this name makes DirectoryFacts::has_node_files true.
bool is_node_file(std::string_view name);

// Refuses --force-new-cluster in a directory that belongs to no cluster. A node that only joins
// may have the flag, from a unit file that all members share.
Status check_force_without_data(const Intent& intent, const std::string& path);
// Fails if no node may write to the path. The message says what to do.
Status check_path(const Intent& intent, const DirectoryFacts& facts);
// What an operator should know of a path that passes that check.
std::vector<std::string> warnings_about(const Intent& intent, const DirectoryFacts& facts);

}  // namespace vesper::node
