// Converts a backup's records to another file format while a client downloads the backup. The
// service converts only as fast as the client reads. The API layer supplies the converter, so the
// service does not know the format.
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

}  // namespace vesper::service
