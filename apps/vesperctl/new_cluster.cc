#include "apps/vesperctl/new_cluster.h"

#include <fmt/core.h>
#include <sys/random.h>

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "apps/vesperctl/part_file.h"
#include "core/offline/restoration.h"
#include "core/snapshot/loader.h"
#include "core/snapshot/writer.h"
#include "net/disk/posix_disk.h"

namespace vesper::ctl {

namespace {

constexpr std::size_t kPieceBytes = 512 * storage::kSnapshotBlockBytes;

// A random number, but not 0, which means "none".
Result<std::uint64_t> draw() {
  std::uint64_t drawn = 0;
  while (drawn == 0) {
    if (::getrandom(&drawn, sizeof drawn, 0) != sizeof drawn) {
      return Error{ErrorCode::kIo, "cannot get a random number from the system"};
    }
  }
  return drawn;
}

Status make_directory(const std::string& directory, const storage::SnapshotHeader& snapshot,
                      kv::StateMachine& machine, const storage::Identity& identity,
                      const storage::WalOptions& options) {
  auto disk = net::PosixDisk::open({.directory = directory});
  if (!disk.ok()) return disk.error();
  const std::string temporary = storage::kSnapshotTemporary;
  node::SnapshotWriter writer(snapshot, raft::Configuration::of_founders(identity.founders),
                              machine);
  const std::uint64_t size = writer.header().file_bytes();
  std::vector<storage::DiskOp> ops;
  ops.emplace_back(storage::CreateFile{.name = temporary, .size = size, .is_written = false});
  std::uint64_t written = 0;
  while (!writer.has_all()) {
    std::vector<std::byte> blocks = writer.take_blocks(machine, kPieceBytes);
    const std::uint64_t offset = std::exchange(written, written + blocks.size());
    ops.emplace_back(storage::WriteFile{temporary, offset, std::move(blocks)});
    VESPER_TRY(disk.value()->run(std::exchange(ops, {})));
  }
  VESPER_CHECK(written == size);
  ops.emplace_back(storage::SyncFile{temporary});
  ops.emplace_back(storage::RenameFile{temporary, storage::snapshot_name(snapshot.last.index)});
  ops.emplace_back(storage::SyncDirectory{});
  VESPER_TRY(disk.value()->run(std::exchange(ops, {})));
  return disk.value()->run(node::restored_directory(identity, snapshot.last, options));
}

Status make_all(const NewCluster& options, const std::string& part, VerifiedBackup& backup,
                storage::Identity& identity) {
  const storage::WalOptions wal{.segment_bytes = options.segment_mib * 1024 * 1024};
  const auto cluster = draw();
  if (!cluster.ok()) return cluster.error();
  identity.cluster = ClusterId(cluster.value());
  for (std::uint32_t id = 0; id < options.nodes; ++id) {
    const auto incarnation = draw();
    if (!incarnation.ok()) return incarnation.error();
    identity.founders.emplace_back(incarnation.value());
  }
  const auto snapshot = node::restore_state(backup.header, backup.machine, identity);
  for (std::uint32_t id = 0; id < options.nodes; ++id) {
    identity.node = NodeId(id);
    identity.incarnation = identity.founders[id];
    VESPER_TRY(
        make_directory(fmt::format("{}/n{}", part, id), snapshot, backup.machine, identity, wal));
  }
  return {};
}

}  // namespace

Result<VerifiedBackup> verified_backup(const storage::FileSource& file, const std::string& name) {
  const auto damaged = [&](const Error& why) { return Error{why.code, name + " " + why.message}; };
  if (file.size == 0) return damaged({ErrorCode::kCorruption, "at offset 0: the file is empty"});
  // The first block contains the cluster's id. All blocks must have the same.
  storage::SnapshotDecoder first(file.size);
  const auto head =
      file.read(storage::FileRange{0, storage::kSnapshotBlockBytes}.within(file.size));
  if (!head.ok()) return head.error();
  if (const Status fed = first.feed(head.value().view()); !fed.ok()) return damaged(fed.error());
  node::SnapshotLoader loader(file.size, first.header().cluster, kv::SessionBounds());
  VESPER_TRY(loader.load(file, name));
  return VerifiedBackup{loader.take_machine(), loader.header()};
}

Status refuse_existing(const std::string& directory) {
  std::error_code error;
  if (!std::filesystem::exists(directory, error)) return {};
  return Error{ErrorCode::kInvalid, directory + " already exists"};
}

Status make_cluster(const NewCluster& options, VerifiedBackup backup) {
  // "new/" means "new": its temporary directory is beside it, not in it.
  const std::filesystem::path given = options.directory;
  const std::string directory = (given.has_filename() ? given : given.parent_path()).string();
  VESPER_TRY(refuse_existing(directory));
  std::error_code error;
  const std::string part = directory + ".part";
  if (!std::filesystem::create_directory(part, error)) {
    return Error{ErrorCode::kIo, part + (error ? ": " + error.message() : " already exists")};
  }
  storage::Identity identity{.format = kNewestVersion, .founding_version = kNewestVersion};
  Status made = make_all(options, part, backup, identity);
  if (made.ok()) {
    std::filesystem::rename(part, directory, error);
    if (error) made = Error{ErrorCode::kIo, "rename " + part + ": " + error.message()};
  }
  if (!made.ok()) {
    std::filesystem::remove_all(part, error);
    return made;
  }
  if (Status synced = sync_parent(directory); !synced.ok()) {
    std::filesystem::remove_all(directory, error);
    return synced;
  }
  const storage::SnapshotHeader& header = backup.header;
  fmt::print("cluster {:016x} of {} nodes, from entry {} of cluster {:016x}\n",
             identity.cluster.value(), options.nodes, header.last.index.value(),
             header.cluster.value());
  for (std::uint32_t id = 0; id < options.nodes; ++id) {
    fmt::print("n{}  {}/n{}\n", id, directory, id);
  }
  return {};
}

}  // namespace vesper::ctl
