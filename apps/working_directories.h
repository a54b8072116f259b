// Keeps relative paths working in containers that were set up for the image of release 0.2.0. That
// image has the working directory /var/lib/vesper, and pods still mount their volumes there. The
// current image uses /var/lib/etcd, like etcd's image, and names both directories in
// VESPER_WORKING_DIRS=CURRENT:FORMER. The variable has no effect unless the process starts in
// CURRENT.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <string>

namespace vesper::app {

struct WorkingDirectories {
  std::filesystem::path current;
  std::filesystem::path former;  // empty if the former directory is not in use
};

inline bool is_volume(const std::filesystem::path& folder) {
  struct statx own {};
  struct statx parent {};
  if (::statx(AT_FDCWD, folder.c_str(), 0, 0, &own) != 0 ||
      ::statx(AT_FDCWD, (folder / "..").c_str(), 0, 0, &parent) != 0)
    return false;
  // STATX_ATTR_MOUNT_ROOT needs Linux 5.8, so the device numbers are compared too.
  return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
         own.stx_dev_major != parent.stx_dev_major || own.stx_dev_minor != parent.stx_dev_minor;
}

// Hidden files do not count, because FORMER is also a home folder. A folder that the process may
// not read is assumed to have files.
inline bool has_visible_files(const std::filesystem::path& folder) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    if (!name.starts_with('.') && name != "lost+found") return true;
  }
  return error == std::errc::permission_denied;
}

// Makes FORMER the working directory if FORMER is a mounted volume or has files, so that relative
// paths keep their meaning.
inline WorkingDirectories enter_working_directory() {
  const char* const variable = std::getenv("VESPER_WORKING_DIRS");
  const std::string both = variable == nullptr ? "" : variable;
  const std::size_t colon = both.find(':');
  if (colon == std::string::npos) return {};
  WorkingDirectories found;
  found.current = both.substr(0, colon);
  found.former = both.substr(colon + 1);
  std::error_code ignored;
  if (!std::filesystem::equivalent(".", found.current, ignored) ||
      std::filesystem::equivalent(".", found.former, ignored) ||
      !(is_volume(found.former) || has_visible_files(found.former)))
    return {};
  // A failure is ignored here, and is reported when the program opens its data.
  std::filesystem::current_path(found.former, ignored);
  return found;
}

}  // namespace vesper::app
