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
  // The next bytes of the result. Empty: the converter needs the next part. Requires: `feed` was
  // called.
  virtual SharedBytes take() = 0;
  // The bytes of the result that are not taken yet. Requires: `take` has returned some bytes.
  virtual std::uint64_t left() const = 0;
};

struct SnapshotToSave {
  ClusterVersion version;
  const kv::Users& users;
};

}  // namespace vesper::service
