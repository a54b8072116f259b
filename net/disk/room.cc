#include "net/disk/room.h"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <sys/statvfs.h>
#include <algorithm>
#include <fstream>

namespace vesper::net {

namespace {

// Whether the process is root on the host. To the file system, the root of a user namespace is an
// ordinary user.
bool is_real_root() {
  std::uint64_t inside = 0;
  std::uint64_t outside = 0;
  std::ifstream("/proc/self/uid_map") >> inside >> outside;
  return ::geteuid() == 0 && inside == outside;
}

Room room_in(const struct statvfs& info, const struct statfs& kind) {
  static const bool kIsRoot = is_real_root();
  std::uint64_t blocks = info.f_bavail;
  if (kind.f_type == EXT4_SUPER_MAGIC && kIsRoot) {
    // Root may use all free blocks, except those that ext4 keeps for itself: 2 % of the raw size,
    // but at most 4,096 blocks. f_blocks is somewhat less than the raw size, so the code allows for
    // 1/32 (about 3 %) of f_blocks.
    const auto kept = std::min<std::uint64_t>({info.f_blocks / 32, 4096, info.f_bfree});
    blocks = std::max<std::uint64_t>(blocks, info.f_bfree - kept);
  }
  const std::uint64_t block = info.f_frsize;
  return {
      .size = info.f_blocks * block,
      .free = blocks * block,
      .free_inodes = info.f_files == 0 ? std::nullopt : std::optional<std::uint64_t>(info.f_ffree),
      .is_memory = kind.f_type == TMPFS_MAGIC || kind.f_type == RAMFS_MAGIC};
}

}  // namespace

std::optional<Room> room_at(int file) {
  struct statvfs info {};
  struct statfs kind {};
  if (::fstatvfs(file, &info) != 0 || ::fstatfs(file, &kind) != 0) return std::nullopt;
  return room_in(info, kind);
}

std::optional<Room> room_at(const std::string& path) {
  struct statvfs info {};
  struct statfs kind {};
  if (::statvfs(path.c_str(), &info) != 0 || ::statfs(path.c_str(), &kind) != 0)
    return std::nullopt;
  return room_in(info, kind);
}

}  // namespace vesper::net
