#include "net/disk/input_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "net/loop/file_descriptor.h"

namespace vesper::net {

Result<std::string> read_input_file(const std::string& path, std::size_t bytes_max) {
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string bytes;
  std::array<char, 4096> piece{};
  while (bytes.size() <= bytes_max) {
    const ssize_t count = file.is_open() ? ::read(file.get(), piece.data(), piece.size()) : -1;
    if (count == 0) return bytes;
    if (count > 0) {
      bytes.append(piece.data(), static_cast<std::size_t>(count));
    } else if (errno != EINTR || !file.is_open()) {
      return Error{ErrorCode::kIo, fmt::format("{}: {}", path, std::strerror(errno))};
    }
  }
  return Error{ErrorCode::kLimit,
               fmt::format("{}: longer than {} bytes; check the path", path, bytes_max)};
}

}  // namespace vesper::net
