// Maps a file into memory for reading, because a recording may be too large to load.
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace vesper::app {

class MappedFile {
 public:
  static Result<MappedFile> open(const std::string& path) {
    const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) return error(path);
    struct stat info {};
    MappedFile mapped;
    if (::fstat(file, &info) == 0 && info.st_size > 0) {
      mapped.size_ = static_cast<std::size_t>(info.st_size);
      mapped.data_ = ::mmap(nullptr, mapped.size_, PROT_READ, MAP_PRIVATE, file, 0);
    }
    const Error failed = error(path);
    ::close(file);
    if (mapped.data_ == MAP_FAILED) return failed;
    return mapped;
  }
  // The file is never unmapped, so the view stays valid until the process ends.
  ByteView bytes() const { return {static_cast<const std::byte*>(data_), size_}; }

 private:
  static Error error(const std::string& path) {
    return {ErrorCode::kIo, path + ": " + std::strerror(errno)};
  }
  void* data_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace vesper::app
