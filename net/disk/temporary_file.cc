#include "net/disk/temporary_file.h"

#include <cstdlib>

#include "net/disk/file_io.h"

namespace vesper::net {

Status TemporaryFile::create() {
  std::string path = directory_ + "/scratch-" + std::string(6, 'X');  // mkostemp replaces these
  file_ = FileDescriptor(::mkostemp(path.data(), O_CLOEXEC));
  if (file_.is_open() && ::unlink(path.c_str()) == 0) return {};
  const int error = errno;
  return room_error("create", name(), error);
}

Status TemporaryFile::write(std::uint64_t offset, ByteView bytes) {
  if (!file_.is_open()) VESPER_TRY(create());
  VESPER_TRY(look_for_room(file_.get(), name(), bytes.size() + spare_bytes_));
  VESPER_TRY(write_at(file_.get(), name(), bytes, offset));
  const bool ends_part = offset % kWriteBackBytes + bytes.size() >= kWriteBackBytes;
  return ends_part ? write_back(file_.get(), name()) : Status();
}

Status TemporaryFile::read(std::uint64_t offset, std::span<std::byte> to) {
  return read_at(file_.get(), name(), to, offset);
}

}  // namespace vesper::net
