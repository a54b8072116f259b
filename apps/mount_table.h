// Reads /etc/fstab, or the kernel's mounts in /proc/self/mountinfo, with libmount.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace vesper {

// A line of either table. The paths are without the table's escapes.
struct MountEntry {
  std::string source;
  std::string target;
  std::string type;
  std::string options;
  // Only mountinfo has these:
  int id = 0;
  int parent = 0;
  dev_t device = 0;
  std::string root;  // the directory of the file system that the mount shows

  bool has_option(const std::string& name) const;
};

// Skips invalid lines, as mount(8) does. A file that cannot be read has no entries.
std::vector<MountEntry> read_mount_table(const std::string& file);

}  // namespace vesper
