#include "apps/data_directory/foreign_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <utility>

#include "core/base/shell_word.h"
#include "core/node/members/own_line.h"
#include "core/start/facts.h"
#include "core/storage/retirement.h"
#include "net/disk/last_writes.h"
#include "net/disk/posix_disk.h"

namespace vesper {

namespace {

namespace fs = std::filesystem;

// The search is limited, because the directory may be a home folder or the root of a large disk.
constexpr int kSearchedLevels = 4;
constexpr std::size_t kSearchedEntries = 2000;

constexpr std::string_view kIdentityBegins = "VSPIDENT";
constexpr std::string_view kSnapshotBegins = "VSPKSNAP";
// etcd's database and snapshots are bbolt files, with this magic number after the first page
// header.
constexpr std::string_view kBoltMagic = "\xed\xda\x0c\xed";
constexpr std::size_t kFirstBytes = 16 + kBoltMagic.size();

std::string first_bytes(const fs::path& path, std::size_t count = kFirstBytes) {
  std::string bytes(count, '\0');
  std::error_code ignored;
  if (fs::is_regular_file(path, ignored))
    std::ifstream(path, std::ios::binary).read(bytes.data(), std::ssize(bytes));
  return bytes;
}

bool is_of_etcd(const fs::path& path, int level) {
  std::error_code error;
  const fs::path name = path.filename();
  // An unreadable `member` folder counts too, because usually only etcd's user may read the folder.
  if (name == "member") {
    const bool has_wal = fs::exists(path / "wal", error);
    return has_wal || error || fs::is_directory(path / "snap", error);
  }
  if (name == "db" && path.parent_path().filename() == "snap") return true;
  if (level > 2) return false;
  return name.extension() == ".wal" || name.extension() == ".etcd" ||
         (level == 1 && first_bytes(path).ends_with(kBoltMagic));
}

// Whether `name` is a typical file of PostgreSQL, MySQL, MongoDB, Redis, Consul, ZooKeeper or
// RocksDB.
bool is_of_another_database(const std::string& name) {
  const auto known = {"PG_VERSION",    "ibdata1", "WiredTiger", "dump.rdb",
                      "appendonlydir", "raft.db", "version-2"};
  return std::find(known.begin(), known.end(), name) != known.end() ||
         name.starts_with("MANIFEST-0");
}

// Describes the foreign data at `path`, with advice for the operator. Returns an empty string if
// `path` is harmless. `level` is the depth of `path`: 1 means directly in the data directory.
std::string describe_data(const fs::path& path, int level, NodeId node) {
  if (first_bytes(path / "identity").starts_with(kIdentityBegins)) {
    const fs::path own = path.parent_path() / name_of(node);
    const bool has_own = first_bytes(own / "identity").starts_with(kIdentityBegins);
    return fmt::format(
        "the data directory of a node. If it is this node's, start with --data-dir {}. "
        "Otherwise use an empty directory",
        (has_own ? own : path).string());
  }
  if (level <= 2 && is_of_another_database(path.filename()))
    return fmt::format("data of another database ({}). Use an empty directory", path.string());
  if (is_of_etcd(path, level)) {
    return fmt::format(
        "data of etcd ({}), which vesper cannot open. With etcd running, call etcdctl snapshot "
        "save FILE. "
        "Then, at each member: vesperctl restore FILE --data-dir NEW --name NAME --initial-cluster "
        "MEMBERS --initial-advertise-peer-urls URL. "
        "Or start vesper in an empty directory, and copy the keys with: vesperctl import "
        "ETCD_ADDRESS VESPER_ADDRESS. "
        "Only a directory that etcdutl snapshot restore has just completed is "
        "converted, at a start with etcd's flags and the same --wal-dir",
        path.string());
  }
  if (level == 1 && first_bytes(path).starts_with(kSnapshotBegins)) {
    return fmt::format(
        "a backup or snapshot. Run vesperctl restore {} NEWDIR --nodes N, and start with "
        "--data-dir NEWDIR/{}. Or move the file away",
        shell_word(path.string()), name_of(node));
  }
  return {};
}

bool is_mount_point(const fs::path& folder) {
  struct statx own {};
  struct statx parent {};
  if (::statx(AT_FDCWD, folder.c_str(), 0, 0, &own) != 0 ||
      ::statx(AT_FDCWD, (folder / "..").c_str(), 0, 0, &parent) != 0)
    return false;
  // STATX_ATTR_MOUNT_ROOT needs Linux 5.8, so the device numbers are compared too.
  return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
         own.stx_dev_major != parent.stx_dev_major || own.stx_dev_minor != parent.stx_dev_minor;
}

}  // namespace

bool has_files_of_a_node(const std::string& directory) {
  std::error_code error;
  for (fs::directory_iterator at(directory, error), end; at != end; at.increment(error)) {
    if (node::is_node_file(at->path().filename().string())) return true;
  }
  return false;
}

Status refuse_foreign_directory(const std::string& directory, NodeId node) {
  if (has_files_of_a_node(directory)) return {};
  std::deque<std::pair<fs::path, int>> folders{{directory, 1}};
  for (std::size_t seen = 0; !folders.empty(); folders.pop_front()) {
    const auto& [folder, level] = folders.front();
    std::error_code error;
    for (fs::directory_iterator at(folder, error), end; at != end; at.increment(error)) {
      if (++seen > kSearchedEntries) return {};
      // Skip hidden folders, because file systems keep copies of old data in .snapshot or .zfs.
      const std::string name = at->path().filename();
      if (name.starts_with('.') || name == "lost+found" || storage::is_retired_folder(name))
        continue;
      if (const std::string data = describe_data(at->path(), level, node); !data.empty()) {
        return Error{
            ErrorCode::kMismatch,
            fmt::format("{} is not a data directory of vesper, but contains {}", directory, data)};
      }
      if (level < kSearchedLevels && at->is_directory(error))
        folders.emplace_back(at->path(), level + 1);
    }
  }
  return {};
}

Status refuse_nested_directory(const std::string& directory) {
  std::error_code ignored;
  const fs::path parent = (fs::absolute(directory, ignored) / "..").lexically_normal();
  if (has_files_of_a_node(directory) ||
      !first_bytes(parent / "identity").starts_with(kIdentityBegins))
    return {};
  return Error{
      ErrorCode::kMismatch,
      fmt::format("{0} has no data, but is inside the data directory of a node. If that is "
                  "this node's, start with --data-dir {1}. Otherwise use a directory outside it",
                  directory, parent.string())};
}

Status refuse_missed_volume(const std::string& directory) {
  std::error_code error;
  const fs::path here = fs::current_path(error);
  const fs::path volume = here.parent_path() / "vesper";
  const fs::path given = (here / directory).lexically_normal();
  const fs::path meant = (volume / directory).lexically_normal();
  if (!here.string().ends_with("/var/lib/etcd") || given == meant || has_files_of_a_node(given))
    return {};
  // A folder that this user may not read is assumed to have files.
  const bool has_files = fs::directory_iterator(meant, error) != fs::directory_iterator() ||
                         error == std::errc::permission_denied;
  if (!has_files && (!is_mount_point(volume) || is_mount_point(here))) return {};
  return Error{
      ErrorCode::kMismatch,
      fmt::format("{0} has no data, but {1} {2}. Start with --data-dir {1}. For a new store, "
                  "start with --data-dir {0}",
                  given.string(), meant.string(), has_files ? "has files" : "is on a volume")};
}

std::string neighbour_with_data(const std::string& directory) {
  if (has_files_of_a_node(directory)) return {};
  std::error_code error;
  fs::directory_iterator at((fs::absolute(directory, error) / "..").lexically_normal(), error);
  for (std::size_t seen = 0; !error && at != end(at) && seen < kSearchedEntries; ++seen) {
    // A lone founder is n0. Any other directory belongs to a member that has joined later.
    const storage::Identity identity = net::identity_in(at->path());
    if (identity.formed() && identity.node == NodeId(0)) return at->path();
    at.increment(error);
  }
  return {};
}

std::string directory_under_other_name(const std::string& directory,
                                       const node::MemberIdentity& own) {
  std::error_code error;
  const fs::path path = (fs::absolute(directory, error) / "").lexically_normal().parent_path();
  const auto id = own.initial_cluster.id_of({own.profile.name, own.peer_urls});
  const bool is_default = path.filename() == own.profile.name + ".etcd";
  if ((!is_default && path.filename() != own.profile.name) || !id.ok()) return {};
  // The line stands for the peer URLs of all initial members, and for the token.
  const std::string line = node::founding_line(own.initial_cluster.digest());
  // A single member whose host has a new name often has a new peer URL too, and no peer to ask.
  const bool may_have_moved = is_default && own.initial_cluster.members().size() == 1 &&
                              !std::ranges::all_of(own.peer_urls, node::is_loopback_url);
  fs::directory_iterator at(path.parent_path(), error);
  for (std::size_t seen = 0; !error && at != end(at) && seen < kSearchedEntries; ++seen) {
    const storage::Identity identity = !is_default || at->path().extension() == ".etcd"
                                           ? net::identity_in(at->path())
                                           : storage::Identity();
    if (identity.formed() && identity.node == id.value()) {
      if (first_bytes(at->path() / node::kFoundingFile, line.size()) == line) return at->path();
      // The directory of a running node is locked.
      if (may_have_moved && identity.founders.size() == 1 &&
          net::PosixDisk::open({.directory = at->path(), .writes = false}).ok())
        return at->path();
    }
    at.increment(error);
  }
  return {};
}

}  // namespace vesper
