// The file that `etcdctl snapshot save` writes. etcd's clients want whole sectors, and their hash:
//   a snapshot (core/storage/snapshot_format.h)
//   zeros, u64 length of the snapshot, "VSPSAVED": up to a multiple of 512 bytes
//   the SHA-256 of all that
// In etcd's form, a database (database.h) takes the place of the first two.
#pragma once

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/service/replies.h"
#include "core/storage/disk.h"

struct evp_md_ctx_st;

namespace vesper::net::etcd {

class SnapshotWrapper {
 public:
  // Turns the next part of a snapshot into the next parts of such a file.
  std::vector<service::SnapshotPart> wrap(const service::SnapshotPart& part);

 private:
  std::shared_ptr<evp_md_ctx_st> hash_;
};

// Whether its size is that of whole sectors and a hash.
bool has_hash(const storage::FileSource& file);
// Requires: has_hash. Errors: kCorruption, kIo.
Status check_hash(const storage::FileSource& file);

// Returns the snapshot in such a file, and any other file as it is. Errors: kCorruption, kIo.
Result<storage::FileSource> unwrap_snapshot(const storage::FileSource& file);
inline Result<SharedBytes> unwrap_snapshot(const SharedBytes& file) {
  const auto snapshot = unwrap_snapshot(storage::source_of(file));
  if (!snapshot.ok()) return snapshot.error();
  return file.slice(0, snapshot.value().size);
}

}  // namespace vesper::net::etcd
