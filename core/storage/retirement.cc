#include "core/storage/retirement.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/hash.h"
#include "core/storage/identity.h"
#include "core/storage/notes.h"
#include "core/storage/snapshot_format.h"
#include "core/storage/wal_format.h"

namespace vesper::storage {

namespace {

constexpr std::string_view kRetiring = "retiring-";
constexpr std::size_t kTagDigits = 12;

// Differs between two directories, because each has a random incarnation.
std::string tag_of(ByteView identity, const std::vector<FileInfo>& files) {
  std::uint64_t hash = hash64(identity);
  for (const FileInfo& each : files) hash += mix64(hash64(as_bytes(each.name)), each.size);
  return fmt::format("{:012x}", hash >> 16);
}

bool is_file_of_a_node(std::string_view name) {
  constexpr std::string_view kNames[] = {"identity", "snapshot", "incoming", "doubt",
                                         "diverged", "lineage",  "restored", "last-writes"};
  if (name.ends_with(".tmp")) name.remove_suffix(4);
  return is_note(name) || format::segment_of(std::string(name)) || snapshot_of(std::string(name)) ||
         std::ranges::count(kNames, name) > 0;
}

}  // namespace

bool is_retiring_file(std::string_view name) {
  return name.starts_with(kRetiring) && name.size() == kRetiring.size() + kTagDigits &&
         name.find_first_not_of("0123456789abcdef", kRetiring.size()) == std::string_view::npos;
}

bool is_retiring(const std::vector<FileInfo>& files) {
  return std::ranges::any_of(files, is_retiring_file, &FileInfo::name) &&
         std::ranges::count(files, kIdentityFile, &FileInfo::name) == 0;
}

Result<Retirement> plan_retirement(Disk& disk) {
  const auto listed = disk.list();
  if (!listed.ok()) return listed.error();
  const std::vector<FileInfo>& files = listed.value();
  Retirement plan;
  std::string retiring;
  if (is_retiring(files)) {
    retiring = std::ranges::find_if(files, is_retiring_file, &FileInfo::name)->name;
  } else {
    if (std::ranges::count(files, kIdentityFile, &FileInfo::name) == 0) return plan;
    const auto bytes = disk.read(kIdentityFile);
    if (!bytes.ok()) return bytes.error();
    const auto identity = decode_identity(bytes.value().view());
    if (identity.ok() && !identity.value().formed()) return plan;
    retiring = std::string(kRetiring) + tag_of(bytes.value().view(), files);
    plan.ops = {RenameFile{kIdentityFile, retiring}, SyncDirectory{}};
  }
  plan.folder = "retired" + retiring.substr(retiring.find('-'));
  // The markers say that the directory has data, and a node writes them again wherever it runs.
  append({RemoveFile{kOuterMarker}, SyncDirectory{}, RemoveFile{kInnerMarker}}, plan.ops);
  for (const FileInfo& each : files) {
    // The directory may also hold files of the operator, such as the ip list or a log.
    if (each.name != kIdentityFile && is_file_of_a_node(each.name))
      plan.ops.emplace_back(RenameFile{each.name, plan.folder + '/' + each.name});
  }
  append(
      {SyncDirectory{}, RenameFile{retiring, plan.folder + '/' + kIdentityFile}, SyncDirectory{}},
      plan.ops);
  return plan;
}

}  // namespace vesper::storage
