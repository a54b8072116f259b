// The file `identity`: which node and cluster a data directory belongs to. A wiped disk looks like
// a first start, so each directory first gets a random incarnation. When the cluster is formed, the
// file also gets the cluster's id and the incarnations of all founders. It is replaced atomically.
#pragma once

#include <optional>
#include <vector>

#include "core/base/version.h"
#include "core/storage/disk.h"

namespace vesper::storage {

inline constexpr const char* kIdentityFile = "identity";

struct Identity {
  NodeId node;
  Incarnation incarnation;
  // 0 until the cluster is formed.
  ClusterId cluster;
  // The incarnations of all nodes that formed the cluster, by node id. 0: any incarnation (formed
  // with --form). Empty until the cluster is formed.
  std::vector<Incarnation> founders;
  // The directory may hold anything of this version, so older programs refuse it. It never falls.
  ClusterVersion format = kOldestLiveVersion;
  // The cluster's version before its first entry; at most `format`. All members have the same.
  ClusterVersion founding_version = kOldestLiveVersion;

  bool formed() const { return cluster != ClusterId(); }
  bool operator==(const Identity&) const = default;
};

// The bytes of the file. Errors: as read_identity.
std::vector<std::byte> encode_identity(const Identity& identity);
Result<Identity> decode_identity(ByteView bytes);

// The operations that replace the identity file.
std::vector<DiskOp> write_identity(const Identity& identity);

// Blocking; start-up only. Returns nullopt if the directory has neither an identity nor a segment.
// Errors: kCorruption (the file does not verify, or it is missing and there are segments; names the
// file), kMismatch (another format version), kIo.
Result<std::optional<Identity>> read_identity(Disk& disk);

}  // namespace vesper::storage
