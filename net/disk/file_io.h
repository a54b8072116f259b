// Blocking system calls on an open file. Errors name the operation and the file.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/storage/disk.h"
#include "net/disk/room.h"

namespace vesper::net {

// A large file is flushed to the disk in parts of this size. If it were flushed at once, an fsync
// of the WAL would have to wait for the whole file.
inline constexpr std::size_t kWriteBackBytes = std::size_t{1024} * 1024;

inline Error io_error(const std::string& operation, const std::string& name, int error = errno) {
  return {ErrorCode::kIo, operation + " " + name + ": " + std::strerror(error)};
}

// Like io_error(), but reports a full disk as kNoSpace, because that is not a disk failure.
inline Error room_error(const std::string& operation, const std::string& name, int error = errno) {
  Error result = io_error(operation, name, error);
  if (error == ENOSPC || error == EDQUOT) result.code = ErrorCode::kNoSpace;
  return result;
}

inline Status write_at(int file, const std::string& name, ByteView bytes, std::uint64_t offset) {
  while (!bytes.empty()) {
    const ssize_t written = ::pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return room_error("write", name);
    bytes = bytes.subspan(static_cast<std::size_t>(written));
    offset += static_cast<std::uint64_t>(written);
  }
  return {};
}

// Writes at the current position, so `file` may be a pipe.
inline Status write_all(int file, const std::string& name, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return io_error("write", name);
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

// Flushes the file's dirty pages to the device, and waits. Unlike fsync, this does not make the
// data durable.
inline Status write_back(int file, const std::string& name) {
  if (::sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) == 0)
    return {};
  return errno == ENOSYS || errno == EOPNOTSUPP ? Status() : room_error("write", name);
}

// Lets the device begin to write a range of the file, and does not wait. A last, incomplete page is
// left out, because the next write continues it. The next sync reports any error.
inline void begin_write_back(int file, storage::FileRange range) {
  const auto page = static_cast<std::uint64_t>(::getpagesize());
  const std::uint64_t begin = range.offset / page * page;
  ::sync_file_range(file, static_cast<off_t>(begin),
                    static_cast<off_t>(range.end() / page * page - begin), SYNC_FILE_RANGE_WRITE);
}

// Fills `to` from the file. Returns 0, or an errno value if not everything could be read.
inline int read_error(int file, std::span<std::byte> to, std::uint64_t offset) {
  while (!to.empty()) {
    const ssize_t count = ::pread(file, to.data(), to.size(), static_cast<off_t>(offset));
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return count == 0 ? EIO : errno;
    to = to.subspan(static_cast<std::size_t>(count));
    offset += static_cast<std::uint64_t>(count);
  }
  return 0;
}

inline Status read_at(int file, const std::string& name, std::span<std::byte> to,
                      std::uint64_t offset) {
  const int error = read_error(file, to, offset);
  return error == 0 ? Status() : io_error("read", name, error);
}

// Fails unless the file system has `bytes` free. Call this function before allocating space. An
// allocation that is too large briefly takes all free space from other writers before it fails, and
// every retry would do so again.
inline Status look_for_room(int file, const std::string& name, std::uint64_t bytes) {
  const std::optional<Room> room = room_at(file);
  if (!room) return io_error("check the free space for", name);
  if (room->size == 0 || bytes < room->free) return {};
  return room_error("allocate", name, ENOSPC);
}

}  // namespace vesper::net
