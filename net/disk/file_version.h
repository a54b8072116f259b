// Tells whether a file has changed, without reading it.
#pragma once

#include <sys/stat.h>

#include <chrono>
#include <string>

namespace vesper::net {

class FileVersion {
 public:
  // Follows symbolic links. The versions of all missing files are equal.
  static FileVersion of(const std::string& path) {
    struct stat info {};
    ::stat(path.c_str(), &info);
    FileVersion version;
    version.inode_ = info.st_ino;
    version.is_regular_ = S_ISREG(info.st_mode);
    version.changed_ =
        std::chrono::seconds(info.st_ctim.tv_sec) + std::chrono::nanoseconds(info.st_ctim.tv_nsec);
    return version;
  }

  // Whether the file changed so recently that another write might not change its version. The
  // kernel's file timestamps advance in ticks, so two writes within one tick get the same time.
  bool may_hide_a_write() const {
    constexpr std::chrono::milliseconds kTwoTicks{20};
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return is_regular_ && std::chrono::abs(now - changed_) < kTwoTicks;
  }

  bool operator==(const FileVersion&) const = default;

 private:
  ino_t inode_ = 0;
  bool is_regular_ = false;
  std::chrono::nanoseconds changed_{};
};

}  // namespace vesper::net
