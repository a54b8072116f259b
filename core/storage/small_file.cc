#include "core/storage/small_file.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/hash.h"

namespace vesper::storage {

namespace {

// Every sealed file has this number after its magic, whatever the cluster version.
constexpr std::uint32_t kSealedLayout = 4;

}  // namespace

std::vector<DiskOp> replace_file(const std::string& name, std::vector<std::byte> bytes) {
  const std::string temporary = name + ".tmp";
  std::vector<DiskOp> ops;
  ops.emplace_back(CreateFile{temporary, bytes.size()});
  ops.emplace_back(WriteFile{temporary, 0, std::move(bytes)});
  ops.emplace_back(SyncFile{temporary});
  ops.emplace_back(RenameFile{temporary, name});
  ops.emplace_back(SyncDirectory{});
  return ops;
}

std::vector<DiskOp> remove_file(const std::string& name) {
  std::vector<DiskOp> ops;
  ops.emplace_back(RemoveFile{name});
  ops.emplace_back(SyncDirectory{});
  return ops;
}

Result<std::optional<SharedBytes>> read_if_there(Disk& disk, const std::string& name) {
  auto files = disk.list();
  if (!files.ok()) return files.error();
  const bool is_there = std::any_of(files.value().begin(), files.value().end(),
                                    [&](const FileInfo& file) { return file.name == name; });
  if (!is_there) return std::optional<SharedBytes>();
  auto bytes = disk.read(name);
  if (!bytes.ok()) return bytes.error();
  return std::optional<SharedBytes>(std::move(bytes.value()));
}

std::vector<std::byte> sealed(std::uint64_t magic, ByteView body) {
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  out.u64(magic);
  out.u32(kSealedLayout);
  out.bytes(body);
  out.u32(crc32c(bytes));
  return bytes;
}

Result<std::optional<SharedBytes>> read_sealed(Disk& disk, const std::string& name,
                                               std::uint64_t magic) {
  auto file = read_if_there(disk, name);
  if (!file.ok() || !file.value()) return file;
  const ByteView bytes = file.value()->view();
  ByteReader in(bytes);
  const bool has_magic = in.u64() == magic;
  const std::uint32_t layout = in.u32();
  const std::size_t begin = in.offset();
  const ByteView body = in.bytes(in.remaining() - std::min(in.remaining(), sizeof(std::uint32_t)));
  const std::uint32_t sum = crc32c(bytes.first(in.offset()));
  if (in.u32() != sum || !in.ok() || !has_magic)
    return Error{ErrorCode::kCorruption, name + " at offset 0: the file does not verify"};
  if (layout != kSealedLayout) {
    return Error{ErrorCode::kMismatch, fmt::format("{}: format version {}, this program reads {}",
                                                   name, layout, kSealedLayout)};
  }
  return std::optional(file.value()->slice(begin, body.size()));
}

}  // namespace vesper::storage
