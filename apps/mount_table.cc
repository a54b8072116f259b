#include "apps/mount_table.h"

#include <libmount/libmount.h>

#include <memory>

namespace vesper {

bool MountEntry::has_option(const std::string& name) const {
  return ::mnt_optstr_get_option(options.c_str(), name.c_str(), nullptr, nullptr) == 0;
}

std::vector<MountEntry> read_mount_table(const std::string& file) {
  const std::unique_ptr<libmnt_table, void (*)(libmnt_table*)> table(
      ::mnt_new_table_from_file(file.c_str()), ::mnt_unref_table);
  const std::unique_ptr<libmnt_iter, void (*)(libmnt_iter*)> position(
      ::mnt_new_iter(MNT_ITER_FORWARD), ::mnt_free_iter);
  if (!table || !position) return {};
  const auto text = [](const char* field) { return std::string(field != nullptr ? field : ""); };
  std::vector<MountEntry> entries;
  for (libmnt_fs* line = nullptr; ::mnt_table_next_fs(table.get(), position.get(), &line) == 0;) {
    entries.push_back({.source = text(::mnt_fs_get_source(line)),
                       .target = text(::mnt_fs_get_target(line)),
                       .type = text(::mnt_fs_get_fstype(line)),
                       .options = text(::mnt_fs_get_options(line)),
                       .id = ::mnt_fs_get_id(line),
                       .parent = ::mnt_fs_get_parent_id(line),
                       .device = ::mnt_fs_get_devno(line),
                       .root = text(::mnt_fs_get_root(line))});
  }
  return entries;
}

}  // namespace vesper
