#include "apps/data_directory/mounts.h"

#include <mntent.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <vector>

namespace vesper {

namespace {

using Path = std::filesystem::path;

// Unlike weakly_canonical, this also follows a link that leads into a missing volume.
Path without_links(const Path& path, int links_left = 40) {
  std::error_code error;
  Path resolved;
  for (const Path& part : std::filesystem::absolute(path, error)) {
    if (part.empty() || part == ".") continue;
    resolved = part == ".." ? resolved.parent_path() : resolved / part;
    const Path target = std::filesystem::read_symlink(resolved, error);
    if (!error && links_left > 0)
      resolved = without_links(resolved.parent_path() / target, links_left - 1);
  }
  return resolved;
}

bool is_at_or_above(const Path& folder, const Path& path) {
  return std::ranges::mismatch(folder, path).in1 == folder.end();
}

// A line of mountinfo. The kernel escapes white space in the paths.
struct Mount {
  int id = 0;
  int parent = 0;
  std::string device;
  std::string root;  // the folder of the file system that the mount shows
  std::string point;
  std::string rest;
};

std::vector<Mount> mounts_in(const std::string& table) {
  std::vector<Mount> mounts;
  std::ifstream in(table);
  for (Mount each; in >> each.id >> each.parent >> each.device >> each.root >> each.point &&
                   std::getline(in, each.rest);)
    mounts.push_back(each);
  return mounts;
}

std::string as_in_mountinfo(const Path& path) {
  std::string text;
  for (const char each : path.string()) {
    switch (each) {
      case ' ':
        text += "\\040";
        break;
      case '\t':
        text += "\\011";
        break;
      case '\n':
        text += "\\012";
        break;
      case '\\':
        text += "\\134";
        break;
      default:
        text += each;
    }
  }
  return text;
}

// For ReadWritePaths= and the like, systemd binds a folder onto itself. That mount is no volume.
bool is_bound_onto_itself(const Mount& mount, const std::vector<Mount>& all) {
  // A subvolume of btrfs is a volume, but looks the same if it is mounted at its own path.
  if (mount.rest.contains(" - btrfs ")) return false;
  const auto parent = std::ranges::find(all, mount.parent, &Mount::id);
  if (parent == all.end() || parent->device != mount.device) return false;
  const Path beneath = parent->root / Path(mount.point).lexically_relative(parent->point);
  return (beneath / "").lexically_normal() == Path(mount.root) / "";
}

bool is_mounted(const Path& point, const std::vector<Mount>& all) {
  const std::string text = as_in_mountinfo((point / "").lexically_normal().parent_path());
  return std::ranges::any_of(all, [&](const Mount& each) {
    return each.point == text && !is_bound_onto_itself(each, all);
  });
}

}  // namespace

std::string missing_mount_of(const std::string& path, const MountTables& tables) {
  const std::unique_ptr<FILE, int (*)(FILE*)> wanted(::setmntent(tables.wanted.c_str(), "re"),
                                                     ::endmntent);
  const std::vector<Mount> mounts = mounts_in(tables.mounted);
  if (!wanted || mounts.empty()) return {};
  const Path directory = without_links(path);
  while (const mntent* const entry = ::getmntent(wanted.get())) {
    // Swap space has no mount point.
    if (entry->mnt_dir[0] != '/' || std::string_view(entry->mnt_fsname) == entry->mnt_dir) continue;
    // The path of a mounted volume is not resolved, because a network file system may hang.
    if (is_mounted(entry->mnt_dir, mounts)) continue;
    const Path point = without_links(entry->mnt_dir);
    if (point != "/" && is_at_or_above(point, directory) && !is_mounted(point, mounts))
      return entry->mnt_dir;
  }
  return {};
}

}  // namespace vesper
