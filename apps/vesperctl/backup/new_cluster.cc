#include "apps/vesperctl/backup/new_cluster.h"

#include <fmt/format.h>
#include <sys/random.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <utility>
#include <vector>

#include "apps/data_directory/user_files.h"
#include "apps/lack_of_memory.h"
#include "apps/vesperctl/progress.h"
#include "core/snapshot/loader.h"
#include "core/storage/disk_plan.h"
#include "core/storage/notes.h"
#include "core/storage/retirement.h"
#include "net/disk/last_writes.h"
#include "net/disk/posix_disk.h"

namespace vesper::ctl {

namespace {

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

storage::WalOptions wal_of(std::uint64_t segment_mib, storage::Disk& disk) {
  return storage::DiskPlan(disk.measure()).fitted({.segment_bytes = segment_mib * 1024 * 1024});
}

// Another thread writes each part of the snapshot while this thread encodes the next part.
Status carry_out(node::Restoration& restoration, net::PosixDisk& disk) {
  constexpr std::uint64_t kPartBytes = std::uint64_t{8} * 1024 * 1024;
  Progress progress("writing " + name_of(restoration.plan().identity.node),
                    restoration.snapshot_bytes());
  std::future<Status> writing;
  while (true) {
    const std::uint64_t before = restoration.written_bytes();
    std::vector<storage::DiskOp> ops;
    while (!restoration.is_complete() && restoration.written_bytes() < before + kPartBytes)
      storage::append(restoration.next_batch(), ops);
    if (writing.valid()) VESPER_TRY(writing.get());
    progress.add(restoration.written_bytes() - before);
    if (restoration.is_complete()) return disk.run(std::move(ops));
    // What is durable leaves the system's cache, so the next part can reuse its pages.
    ops.emplace_back(storage::SyncFile{node::kRestoringSnapshot});
    writing = std::async(&net::PosixDisk::run, &disk, std::move(ops));
  }
}

Status check_gap(const node::Backup& backup, std::optional<kv::Revision> gap) {
  const kv::Revision revision = backup.machine.store().keys().revision();
  if (revision >= kv::kExactRevisions || revision + gap.value_or(0) < kv::kExactRevisions)
    return {};
  return invalid(
      "--bump-revision would raise the revision to 10^14 or more, which some clients round. Give "
      "a smaller number, or leave the option out");
}

Status make_all(const NewCluster& options, const std::string& part, node::Backup& backup,
                storage::Identity& identity) {
  VESPER_TRY(check_gap(backup, options.revision_gap));
  const auto cluster = draw();
  if (!cluster.ok()) return cluster.error();
  identity.cluster = ClusterId(cluster.value());
  for (std::uint32_t id = 0; id < options.nodes; ++id) {
    const auto incarnation = draw();
    if (!incarnation.ok()) return incarnation.error();
    identity.founders.emplace_back(incarnation.value());
  }
  const auto snapshot =
      node::restore_state(backup.header, backup.machine, identity, options.revision_gap);
  const auto members = raft::Configuration::of_founders(identity.founders);
  for (std::uint32_t id = 0; id < options.nodes; ++id) {
    identity.node = NodeId(id);
    identity.incarnation = identity.founders[id];
    auto disk = net::PosixDisk::open({.directory = fmt::format("{}/n{}", part, id)});
    if (!disk.ok()) return disk.error();
    node::Restoration restoration(
        backup.machine, snapshot,
        {{.identity = identity}, members, wal_of(options.segment_mib, *disk.value())});
    VESPER_TRY(carry_out(restoration, *disk.value()));
  }
  return {};
}

std::string source_text(const node::Backup& backup) {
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

// Whether a start that waited or was refused may have left this file. Such a file holds no data.
bool is_left_by_a_start(const std::filesystem::path& path) {
  const std::string name = path.filename();
  if (std::error_code error; name == "member") {
    return files_in(path, error).size() == 1 &&
           std::filesystem::is_regular_file(path.parent_path() / storage::kEtcdBlocker, error);
  }
  if (name != storage::kIdentityFile) return storage::is_note(name) || name == "identity.tmp";
  const storage::Identity identity = net::identity_in(path.parent_path());
  return identity.incarnation != Incarnation() && !identity.formed();
}

bool is_mount_marker(const std::filesystem::path& path) {
  return path.filename() == storage::kCoveredMarker || path.filename() == storage::kCoveringMarker;
}

// A restore gives the volume data, so a node would no longer serve an empty store there. But a
// directory that a mount has covered is still the wrong place, unless the operator says otherwise.
void settle_mount_markers(const std::filesystem::path& directory) {
  std::error_code ignored;
  std::filesystem::remove(directory / storage::kCalledFile, ignored);
  if (std::filesystem::remove(directory / storage::kCoveringMarker, ignored)) {
    fmt::print(stderr,
               "vesperctl: warning: the volume of {} covers a directory with clients' writes, "
               "which may be newer than the backup (mount --bind / /mnt shows them)\n",
               directory.string());
  }
  const std::filesystem::path covered = directory / storage::kCoveredMarker;
  if (!std::filesystem::exists(covered, ignored)) return;
  fmt::print(stderr,
             "vesperctl: warning: a mount has once covered {}, so its volume may be missing, and "
             "may have newer data than the backup. A node starts here only after you delete {}\n",
             directory.string(), covered.string());
}

Status refuse_used(const std::string& directory) {
  const auto is_leftover = [](const std::filesystem::path& path) {
    const std::string name = path.filename();
    if (std::error_code ignored; std::filesystem::is_directory(path, ignored))
      return storage::is_retired_folder(name) || (name == "member" && is_left_by_a_start(path));
    return is_file_of_vesper(path) &&
           (name == "lock" || is_mount_marker(path) ||
            name.starts_with(std::string(node::kRestoringPlan) + ".") || is_left_by_a_start(path));
  };
  std::error_code error;
  const bool is_empty = std::ranges::all_of(files_in(directory, error), is_leftover);
  if (error && error != std::errc::no_such_file_or_directory)
    return Error{ErrorCode::kInvalid, directory + ": " + error.message()};
  if (is_empty) return {};
  return Error{ErrorCode::kInvalid, directory +
                                        " is not empty, and may have newer data than the backup: "
                                        "move it away and keep it, or choose another --data-dir"};
}

Result<Restored> restore_into(net::PosixDisk& disk, const NewMember& member,
                              const std::function<Result<VerifiedBackup>()>& read) {
  VESPER_TRY(disk.run({storage::CreateFile{node::kRestoringSnapshot}, storage::SyncDirectory{}}));
  auto backup = read();
  if (!backup.ok()) return backup.error();
  VESPER_TRY(check_gap(backup.value(), member.revision_gap));
  const auto incarnation = draw();
  if (!incarnation.ok()) return incarnation.error();
  const std::string source = source_text(backup.value());
  node::Restoration restoration = node::restoration_of_member(
      backup.value(), member.cluster, member.id, Incarnation(incarnation.value()),
      member.revision_gap, wal_of(member.segment_mib, disk));
  VESPER_TRY(carry_out(restoration, disk));
  const storage::Identity& identity = restoration.plan().identity;
  return Restored{identity.cluster, identity.founders.size(), source, member.revision_gap};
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
  VerifiedBackup backup{{loader.take_machine(), loader.header()}};
  if (loader.has_configuration()) backup.members = loader.take_configuration();
  return backup;
}

Status refuse_existing(const std::string& directory) {
  std::error_code error;
  if (!std::filesystem::exists(directory, error)) return {};
  return Error{ErrorCode::kInvalid, directory + " already exists"};
}

Result<Restored> make_cluster(const NewCluster& options, node::Backup backup) {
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
  Status made =
      app::unless_out_of_memory([&] { return make_all(options, part, backup, identity); });
  if (made.ok()) {
    std::filesystem::rename(part, directory, error);
    if (error) made = Error{ErrorCode::kIo, "rename " + part + ": " + error.message()};
  }
  if (!made.ok()) {
    std::filesystem::remove_all(part, error);
    return made.error();
  }
  if (Status synced = net::sync_parent(directory); !synced.ok()) {
    std::filesystem::remove_all(directory, error);
    return synced.error();
  }
  Restored restored{identity.cluster, options.nodes, source, options.revision_gap};
  for (std::uint32_t id = 0; id < options.nodes; ++id)
    restored.directories.push_back(fmt::format("{}/n{}", directory, id));
  return restored;
}

// In place, because the directory may be a mount point.
Result<Restored> make_member(const NewMember& member,
                             const std::function<Result<VerifiedBackup>()>& read) {
  VESPER_TRY(refuse_used(member.directory));
  std::error_code ignored;
  const bool is_new = !std::filesystem::exists(member.directory, ignored);
  auto disk = net::PosixDisk::open({.directory = member.directory});
  if (!disk.ok()) return disk.error();
  VESPER_TRY(refuse_used(member.directory));  // another process may have had the lock
  for (const auto& file : files_in(member.directory, ignored)) {
    if (is_left_by_a_start(file) && file.filename() != storage::kCalledFile)
      std::filesystem::remove(file, ignored);
  }
  Result<Restored> made =
      app::unless_out_of_memory([&] { return restore_into(*disk.value(), member, read); });
  if (made.ok()) {
    settle_mount_markers(member.directory);
    // Until the node's first start, etcd would take the directory for an empty one.
    VESPER_TRY(net::create_marker(member.directory + '/' + storage::kEtcdBlocker));
    return made;
  }
  for (const auto& file : files_in(member.directory, ignored)) {
    if (!is_mount_marker(file) && file.filename() != storage::kCalledFile)
      std::filesystem::remove(file, ignored);
  }
  if (is_new) std::filesystem::remove(member.directory, ignored);
  return made;
}

}  // namespace vesper::ctl
