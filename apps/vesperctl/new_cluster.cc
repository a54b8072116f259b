#include "apps/vesperctl/new_cluster.h"

#include <fmt/core.h>
#include <sys/random.h>

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "apps/vesperctl/part_file.h"
#include "apps/vesperctl/progress.h"
#include "core/base/hash.h"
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
                      const raft::Configuration& members, std::uint64_t segment_mib) {
  auto disk = net::PosixDisk::open({.directory = directory});
  if (!disk.ok()) return disk.error();
  const std::string temporary = storage::kSnapshotTemporary;
  node::SnapshotWriter writer(snapshot, members, machine);
  const std::uint64_t size = writer.header().file_bytes();
  std::vector<storage::DiskOp> ops;
  ops.emplace_back(storage::CreateFile{.name = temporary, .size = size, .is_written = false});
  std::uint64_t written = 0;
  Progress progress(fmt::format("writing n{}", identity.node.value()), size);
  while (!writer.has_all()) {
    std::vector<std::byte> blocks = writer.take_blocks(machine, kPieceBytes);
    const std::uint64_t offset = std::exchange(written, written + blocks.size());
    progress.add(blocks.size());
    ops.emplace_back(storage::WriteFile{temporary, offset, std::move(blocks)});
    VESPER_TRY(disk.value()->run(std::exchange(ops, {})));
  }
  VESPER_CHECK(written == size);
  ops.emplace_back(storage::SyncFile{temporary});
  ops.emplace_back(storage::RenameFile{temporary, storage::snapshot_name(snapshot.last.index)});
  ops.emplace_back(storage::SyncDirectory{});
  VESPER_TRY(disk.value()->run(std::exchange(ops, {})));
  const storage::WalOptions options{.segment_bytes = segment_mib * 1024 * 1024};
  return disk.value()->run(node::restored_directory(identity, snapshot.last, options));
}

// Members that were restored to different states must not form one cluster.
std::uint64_t restored_hash(const VerifiedBackup& backup, kv::Revision revision_gap) {
  const storage::SnapshotHeader& header = backup.header;
  std::uint64_t hash = backup.machine.state_hash();
  for (const std::uint64_t each :
       {header.cluster.value(), header.last.term.value(), header.last.index.value(),
        static_cast<std::uint64_t>(revision_gap)})
    hash = mix64(hash, each);
  return hash;
}

Status make_all(const NewCluster& options, const std::string& part, VerifiedBackup& backup,
                storage::Identity& identity) {
  const kv::Revision gap =
      options.revision_gap.value_or(backup.is_from_etcd() ? 0 : node::kRestorationGap);
  const auto cluster = draw();
  if (!cluster.ok()) return cluster.error();
  identity.cluster = ClusterId(cluster.value());
  for (std::uint32_t id = 0; id < options.nodes; ++id) {
    const auto incarnation = draw();
    if (!incarnation.ok()) return incarnation.error();
    identity.founders.emplace_back(incarnation.value());
  }
  const auto snapshot = node::restore_state(backup.header, backup.machine, identity, gap);
  const auto members = raft::Configuration::of_founders(identity.founders);
  for (std::uint32_t id = 0; id < options.nodes; ++id) {
    identity.node = NodeId(id);
    identity.incarnation = identity.founders[id];
    VESPER_TRY(make_directory(fmt::format("{}/n{}", part, id), snapshot, backup.machine, identity,
                              members, options.segment_mib));
  }
  return {};
}

std::string source_text(const VerifiedBackup& backup) {
  const kv::Store& store = backup.machine.store();
  if (backup.is_from_etcd()) {
    return fmt::format("revision {} of etcd: {} keys, {} users", store.keys().revision(),
                       store.size(), store.users().users().size());
  }
  return fmt::format("entry {} of cluster {:016x}", backup.header.last.index.value(),
                     backup.header.cluster.value());
}

// Except what a new volume has.
std::vector<std::filesystem::path> files_in(const std::string& directory, std::error_code& error) {
  std::vector<std::filesystem::path> paths;
  for (std::filesystem::directory_iterator each(directory, error), end; each != end;
       each.increment(error)) {
    if (each->path().filename() != "lost+found") paths.push_back(each->path());
  }
  return paths;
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

Status refuse_used(const std::string& directory) {
  std::error_code error;
  const bool is_empty = files_in(directory, error).empty();
  if (error && error != std::errc::no_such_file_or_directory)
    return Error{ErrorCode::kInvalid, directory + ": " + error.message()};
  if (is_empty) return {};
  return Error{ErrorCode::kInvalid,
               directory + " is not empty: move it away, or choose another --data-dir"};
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
  const std::string source = source_text(backup);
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
  fmt::print("cluster {:016x} of {} nodes, from {}\n", identity.cluster.value(), options.nodes,
             source);
  for (std::uint32_t id = 0; id < options.nodes; ++id) {
    fmt::print("n{}  {}/n{}\n", id, directory, id);
  }
  return {};
}

// In place, because the directory may be a mount point. The identity is written last.
Status make_member(const NewMember& member, VerifiedBackup backup) {
  const auto incarnation = draw();
  if (!incarnation.ok()) return incarnation.error();
  const std::string source = source_text(backup);
  const storage::Identity identity = member.cluster.restored_identity(
      member.id, Incarnation(incarnation.value()), restored_hash(backup, member.revision_gap));
  const auto snapshot =
      node::restore_state(backup.header, backup.machine, identity, member.revision_gap);
  VESPER_TRY(refuse_used(member.directory));
  Status made = make_directory(member.directory, snapshot, backup.machine, identity,
                               member.cluster.configuration(), member.segment_mib);
  if (made.ok()) {
    fmt::print("cluster {:016x} of {} nodes, from {}\n{}  {}\n", identity.cluster.value(),
               identity.founders.size(), source, member.cluster.members()[member.id.value()].name,
               member.directory);
  } else if (made.error().code != ErrorCode::kMismatch) {  // or the files are another process's
    std::error_code ignored;
    for (const auto& file : files_in(member.directory, ignored))
      std::filesystem::remove(file, ignored);
  }
  return made;
}

}  // namespace vesper::ctl
