// A scratch file in the data directory. The first write creates it and removes its name, so its
// space returns however the process ends. Blocking, also the destructor.
#pragma once

#include <string>

#include "core/offline/external_sort.h"
#include "net/loop/file_descriptor.h"

namespace vesper::net {

class TemporaryFile final : public node::ScratchFile {
 public:
  // A write that would leave less than `spare_bytes` free fails with kNoSpace.
  TemporaryFile(std::string directory, std::uint64_t spare_bytes)
      : directory_(std::move(directory)), spare_bytes_(spare_bytes) {}

  Status write(std::uint64_t offset, ByteView bytes) override;
  Status read(std::uint64_t offset, std::span<std::byte> to) override;

 private:
  Status create();
  std::string name() const { return "a temporary file in " + directory_; }

  const std::string directory_;
  const std::uint64_t spare_bytes_;
  FileDescriptor file_;
};

}  // namespace vesper::net
