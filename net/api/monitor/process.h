// Reports this process's limit on file descriptors, and how many it has open.
#pragma once

#include <dirent.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <cstdint>
#include <optional>

namespace vesper::net::api {

inline std::uint64_t descriptors_max() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

// Nullopt: /proc cannot be read.
inline std::optional<std::uint64_t> open_descriptors() {
  // Linux 6.2 and later give the count as the directory's size, which avoids listing it.
  struct stat about {};
  if (::stat("/proc/self/fd", &about) == 0 && about.st_size > 0) return about.st_size;
  DIR* const folder = ::opendir("/proc/self/fd");
  if (folder == nullptr) return std::nullopt;
  std::uint64_t entries = 0;
  while (::readdir(folder) != nullptr) ++entries;
  ::closedir(folder);
  return entries - 3;  // without ".", "..", and the descriptor of `folder`
}

}  // namespace vesper::net::api
