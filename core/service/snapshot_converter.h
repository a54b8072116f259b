// Turns a snapshot into another file format while a client saves it. The service reads the disk,
// and follows the client's pace. The format is known only to the API that makes the converter.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "core/base/version.h"
#include "core/service/environment.h"

namespace vesper::service {

// Each call does a bounded amount of work.
class SnapshotConverter {
 public:
  virtual ~SnapshotConverter() = default;
  // The offset of the snapshot's blocks that `take` needs next; any part may be needed many times.
  virtual std::optional<std::uint64_t> wanted() const = 0;
  virtual Status feed(ByteView blocks) = 0;
  // The next bytes of the result; perhaps none yet. Requires: !wanted().
  virtual Result<SharedBytes> take() = 0;
  // Bytes of the result that are not taken. Requires: some were.
  virtual std::uint64_t left() const = 0;
};

struct SnapshotToSave {
  std::uint64_t file_bytes = 0;
  std::uint64_t memory = 0;  // that the converter may use, besides a few parts and one value
  ClusterVersion version;
  const kv::Users& users;
};

}  // namespace vesper::service
