// Turns a backup's records into another file format while a client saves it. The service follows
// the client's pace. The format is known only to the API that makes the converter.
#pragma once

#include "core/service/environment.h"
#include "core/snapshot/backup.h"

namespace vesper::service {

// Each call does a bounded amount of work.
class SnapshotConverter {
 public:
  virtual ~SnapshotConverter() = default;
  virtual void feed(const node::BackupPart& part) = 0;
  // The next bytes of the result. None: it needs the next part. Requires: it was fed.
  virtual SharedBytes take() = 0;
  // Bytes of the result that are not taken. Requires: some were.
  virtual std::uint64_t left() const = 0;
};

struct SnapshotToSave {
  ClusterVersion version;
  const kv::Users& users;
};

}  // namespace vesper::service
