#include "apps/data_directory/mounts.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "apps/mount_table.h"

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

Path normalized(const Path& path) {
  return (path / "").lexically_normal().parent_path();
}

bool is_at_or_above(const Path& folder, const Path& path) {
  return std::ranges::mismatch(folder, path).in1 == folder.end();
}

// Replaces the beginning `from` of `path` by `to`.
Path rebased(const Path& path, const Path& from, const Path& to) {
  return normalized(to / path.lexically_relative(from));
}

// The mounts that the kernel crosses on its way to `path`, the outermost first. A mount that
// another one hides is not among them, although mountinfo lists it.
std::vector<const MountEntry*> mounts_towards(const Path& path,
                                              const std::vector<MountEntry>& mounts) {
  std::vector<const MountEntry*> crossed;
  const auto is_next = [&](const MountEntry& each) {
    if (crossed.empty())
      return each.parent == each.id || !std::ranges::contains(mounts, each.parent, &MountEntry::id);
    // The kernel begins at the process's root, and ignores a mount on top of that. The initial
    // rootfs, which is its own parent, lies beneath the root.
    const MountEntry& last = *crossed.back();
    return each.parent == last.id && each.parent != each.id &&
           (each.target != "/" || last.parent == last.id);
  };
  while (crossed.size() < mounts.size()) {
    const MountEntry* first = nullptr;
    for (const MountEntry& each : mounts) {
      if (is_at_or_above(each.target, path) && is_next(each) &&
          (first == nullptr || each.target.size() <= first->target.size()))
        first = &each;
    }
    if (first == nullptr) break;
    crossed.push_back(first);
  }
  return crossed;
}

// A line of fstab.
struct ListedMount {
  MountEntry entry;
  Path point;  // without symbolic links

  bool is_bind() const { return entry.has_option("bind") || entry.has_option("rbind"); }
  // The path that this bind mount shows at `path`.
  Path source_of(const Path& path) const {
    return rebased(path, point, without_links(entry.source));
  }
};

// A listed mount point that appears in mountinfo may still lack its volume: another mount may hide
// the volume, systemd may have bound the bare mount point onto itself (ReadWritePaths=), or a bind
// mount may have been made while its source was missing. So this class asks which directory a path
// shows, and whether that directory lies beneath a listed mount point.
class VolumeCheck {
 public:
  explicit VolumeCheck(const MountTables& tables) : mounts_(read_mount_table(tables.mounted)) {
    if (mounts_.empty()) return;
    for (MountEntry& entry : read_mount_table(tables.wanted)) {
      if (!entry.target.starts_with('/')) continue;  // swap space has no mount point
      // The path of a mounted volume is not resolved, because a network file system may hang.
      Path point = normalized(entry.target);
      if (!std::ranges::contains(mounts_, point.string(), &MountEntry::target))
        point = without_links(point);
      if (point != "/") listed_.push_back({std::move(entry), std::move(point)});
    }
  }

  // `followed`: the bind mounts that have led to `path`.
  using Binds = std::vector<const ListedMount*>;
  std::string missing_mount(const Path& path, const Binds& followed = {}) const {
    for (const ListedMount* const each : volumes_of(path, followed)) {
      if (!each->is_bind() && shows_hidden_volume(path, each->point)) continue;
      // rbind also repeats the mounts below its source.
      const Path& deepest = each->entry.has_option("rbind") ? path : each->point;
      if (!is_beneath_volume(shown_at(each->point), each->point, followed) &&
          !is_beneath_volume(shown_at(deepest), deepest, followed))
        continue;
      // The source of a bind mount must be mounted first.
      const std::string source =
          each->is_bind() ? missing_mount(each->source_of(deepest), with(followed, each)) : "";
      return source.empty() ? each->entry.target : source;
    }
    return {};
  }

 private:
  // A file system, and a directory in it.
  using Location = std::pair<dev_t, Path>;

  static Binds with(Binds binds, const ListedMount* another) {
    binds.push_back(another);
    return binds;
  }

  // What `path` shows in each mount on the way to it, the outermost first. With `without`, the list
  // leaves out the mounts at or below that point.
  std::vector<Location> layers_at(const Path& path, const Path& without = {}) const {
    std::vector<Location> layers{{0, path}};
    for (const MountEntry* const each : mounts_towards(path, mounts_)) {
      if (!without.empty() && is_at_or_above(without, each->target)) break;
      layers.emplace_back(each->device, rebased(path, each->target, each->root));
    }
    return layers;
  }

  Location shown_at(const Path& path) const { return layers_at(path).back(); }

  // The listed mounts at or above `path`, except those that look the same whether mounted or not.
  std::vector<const ListedMount*> volumes_of(const Path& path, const Binds& followed) const {
    std::vector<const ListedMount*> volumes;
    for (const ListedMount& each : listed_) {
      if (!is_at_or_above(each.point, path) || std::ranges::contains(followed, &each)) continue;
      const bool is_own_source = each.is_bind() && each.source_of(each.point) == each.point;
      if (!is_own_source && (each.is_bind() || !has_btrfs_at(each.point))) volumes.push_back(&each);
    }
    return volumes;
  }

  // A subvolume of btrfs may be mounted at its own path, and then looks like a bare mount point.
  bool has_btrfs_at(const Path& point) const {
    const std::vector<const MountEntry*> crossed = mounts_towards(point, mounts_);
    return !crossed.empty() && crossed.back()->target == point && crossed.back()->type == "btrfs";
  }

  // A sandbox may hide a volume, and bind only a directory of that volume back (systemd's
  // TemporaryFileSystem= with BindPaths=).
  bool shows_hidden_volume(const Path& path, const Path& point) const {
    const dev_t device = shown_at(path).first;
    return device != shown_at(point).first &&
           std::ranges::any_of(mounts_, [&](const MountEntry& each) {
             return each.target == point && each.device == device;
           });
  }

  // Whether `path` would show `shown` without one of its volumes.
  bool is_beneath_volume(const Location& shown, const Path& path, const Binds& followed) const {
    return std::ranges::any_of(volumes_of(path, followed), [&](const ListedMount* each) {
      return std::ranges::contains(layers_at(path, each->point), shown) ||
             (each->is_bind() &&
              is_beneath_volume(shown, each->source_of(path), with(followed, each)));
    });
  }

  const std::vector<MountEntry> mounts_;
  std::vector<ListedMount> listed_;
};

}  // namespace

std::string missing_mount_of(const std::string& path, const MountTables& tables) {
  return VolumeCheck(tables).missing_mount(without_links(path));
}

}  // namespace vesper
