// Atomically replaces a small text file, such as those that a node keeps beside its WAL.
#pragma once

#include <string>
#include <string_view>

#include "net/disk/file_io.h"
#include "net/disk/posix_disk.h"

namespace vesper::net {

// Blocking. After a crash, the file has the old text or the new text. Errors: kIo, kNoSpace.
inline Status replace_text_file(const std::string& path, std::string_view text) {
  const std::string part = path + ".tmp";
  const FileDescriptor file(::open(part.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!file.is_open()) return io_error("create", part);
  VESPER_TRY(write_at(file.get(), part, as_bytes(text), 0));
  if (::fdatasync(file.get()) != 0) return io_error("sync", part);
  return ::rename(part.c_str(), path.c_str()) == 0 ? sync_parent(path) : io_error("rename", part);
}

}  // namespace vesper::net
