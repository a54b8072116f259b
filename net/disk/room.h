// Measures the size of a file system, and how much space and how many inodes this process can still
// use there.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace vesper::net {

struct Room {
  std::uint64_t size = 0;                    // 0: no fixed size, as with ramfs
  std::uint64_t free = 0;                    // includes root's reserve, if this process may use it
  std::optional<std::uint64_t> free_inodes;  // nullopt: the file system has no limit on inodes
  bool is_memory = false;
};

// On failure, returns nullopt and sets errno.
std::optional<Room> room_at(int file);
std::optional<Room> room_at(const std::string& path);

}  // namespace vesper::net
