// Finds out whether the volume of a path is missing. Beneath its mount point, a node would take the
// empty directory for a first start or a lost disk.
#pragma once

#include <string>

namespace vesper {

struct MountTables {
  std::string wanted = "/etc/fstab";
  std::string mounted = "/proc/self/mountinfo";
};

// Returns a mount point of `tables.wanted` that does not show its volume, and on which `path`
// depends, directly or through bind mounts. Returns "" if there is none.
// Neither `path` nor the targets of its symbolic links need to exist.
std::string missing_mount_of(const std::string& path, const MountTables& tables = {});

}  // namespace vesper
