#include "apps/vesperctl/backup/replacement.h"

#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <thread>

#include "apps/vesperctl/backup/backup_file.h"
#include "core/base/limits.h"
#include "net/api/etcd/saved_snapshot.h"
#include "net/disk/file_io.h"
#include "net/disk/posix_disk.h"
#include "net/etcd_database/database_reader.h"

namespace vesper::ctl {

namespace {

namespace fs = std::filesystem;

constexpr const char* kKeptInfix = ".kept-";

fs::path folder_of(const fs::path& file) {
  return file.has_parent_path() ? file.parent_path() : ".";
}

// The list of terms begins the store's part, which follows the members and the sessions.
Result<Ancestry> read_snapshot_ancestry(const storage::FileSource& file) {
  // An upper bound for the encoding of the longest list.
  constexpr std::uint64_t kTermBytesMax = 64 * (limits::kTermStarts + limits::kAlarms);
  constexpr std::size_t kPieceBytes = 8 * storage::kSnapshotBlockBytes;
  storage::SnapshotDecoder decoder(file.size);
  kv::TermHistory terms;
  while (!decoder.is_complete()) {
    const auto piece = file.read(storage::FileRange{decoder.fed(), kPieceBytes}.within(file.size));
    if (!piece.ok()) return piece.error();
    if (piece.value().empty()) break;
    VESPER_TRY(decoder.feed(piece.value().view()));
    const storage::SnapshotHeader& header = decoder.header();
    if (header.version < kVersion6) return ancestry_of(header, terms);
    const std::uint64_t before = header.configuration_bytes + header.session_bytes;
    if (decoder.content().size() <= before) continue;
    ByteView store = decoder.content().subspan(before);
    if (terms.load(store)) return ancestry_of(header, terms);
    if (store.size() > kTermBytesMax) break;
  }
  return Error{ErrorCode::kCorruption, "its list of terms is invalid"};
}

Result<Ancestry> read_database_ancestry(const storage::FileSource& file) {
  auto reader = net::bolt::Reader::open(file);
  if (!reader.ok()) return reader.error();
  const auto head = net::etcd::database::read_own_head(reader.value());
  if (!head.ok()) return head.error();
  if (head.value().source.cluster != ClusterId() && !net::etcd::has_hash(file))
    return Error{ErrorCode::kCorruption, "it has no SHA-256 at its end"};
  return ancestry_of(head.value().source, head.value().terms);
}

// Nullopt: `newer` may take the place of the file at `path`.
std::optional<std::string> why_to_keep(const std::string& path, const Ancestry& newer) {
  const auto read = read_ancestry(path);
  if (!read.ok()) return fmt::format("is no readable backup ({})", read.error().message);
  if (!read.value() || descends_from(newer, *read.value())) return std::nullopt;
  const Ancestry& older = *read.value();
  if (older.cluster == ClusterId()) return "has data of etcd";
  if (is_too_old_to_compare(newer, older)) {
    return fmt::format(
        "is older than the cluster's last {} leaders, so the command cannot check that the new "
        "file has all its writes",
        limits::kTermStarts);
  }
  return fmt::format(
      "has cluster {:016x} up to entry {}, and may have writes that the new file lacks. That is "
      "expected after a restore, and from a member that lags. Otherwise check the address, and "
      "that the nodes run on their newest data directories",
      older.cluster.value(), older.last.index.value());
}

// A link leaves the old file under its name too, until the new file replaces it there.
Result<std::string> set_aside(const std::string& path, std::time_t modified) {
  const std::string base =
      fmt::format("{}{}{:%Y%m%dT%H%M%S}Z", path, kKeptInfix, fmt::gmtime(modified));
  std::string kept = base;
  std::error_code ignored;
  for (int count = 2; fs::exists(fs::symlink_status(kept, ignored)); ++count)
    kept = fmt::format("{}-{}", base, count);
  if (::link(path.c_str(), kept.c_str()) != 0 &&
      (errno == EEXIST || ::rename(path.c_str(), kept.c_str()) != 0))
    return net::io_error("keep the existing file as", kept);
  VESPER_TRY(net::sync_parent(kept));
  return kept;
}

// If two histories take turns at one name, each run sets a file aside. The newest file of each
// history is enough then.
void remove_kept_ancestors(const fs::path& path, const fs::path& kept) {
  const auto newest = read_ancestry(kept);
  if (!newest.ok() || !newest.value()) return;
  const std::string prefix = path.filename().string() + kKeptInfix;
  std::vector<fs::path> ancestors;
  std::error_code error;
  for (fs::directory_iterator at(folder_of(path), error), end; at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    if (!name.starts_with(prefix) || name == kept.filename()) continue;
    const char* const rest = name.c_str() + prefix.size();
    if (::fnmatch("????????T??????Z?(-+([0-9]))", rest, FNM_EXTMATCH) != 0) continue;
    if (!why_to_keep(at->path(), *newest.value())) ancestors.push_back(at->path());
  }
  // So far only the beginning of `kept` was read, and the rest may be corrupt.
  if (ancestors.empty() || !read_backup({kept}).ok()) return;
  for (const fs::path& each : ancestors) {
    if (::unlink(each.c_str()) != 0) continue;
    fmt::print(stderr, "vesperctl: removed {}, because {} has all its writes\n", each.string(),
               kept.string());
  }
}

// Keeps two runs from both judging the same existing file, and then replacing each other's new one.
// A run needs the lock for milliseconds. So the wait is bounded, because a longer holder is a run
// with --keep, which replaces no file, or a caller such as `flock FOLDER vesperctl backup`.
net::FileDescriptor lock_folder_of(const std::string& path) {
  net::FileDescriptor folder(::open(folder_of(path).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  while (::flock(folder.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK &&
         std::chrono::steady_clock::now() < end)
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  return folder;
}

}  // namespace

Result<std::optional<Ancestry>> read_ancestry(const std::string& path) {
  const net::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!file.is_open()) return net::io_error("open", path);
  auto source = net::source_of(file, path);
  if (!source.ok()) return source.error();
  if (source.value().size == 0) return std::optional<Ancestry>();
  const bool is_database = is_etcd_format(source.value());
  if (!is_database) source = net::etcd::unwrap_snapshot(source.value());
  if (!source.ok()) return source.error();
  auto read =
      is_database ? read_database_ancestry(source.value()) : read_snapshot_ancestry(source.value());
  if (!read.ok()) return read.error();
  return std::optional(std::move(read.value()));
}

Result<std::string> finish_backup(PartFile& file, const Ancestry& ancestry) {
  VESPER_TRY(file.sync());
  const std::string& path = file.name();
  net::FileDescriptor lock = lock_folder_of(path);
  struct stat facts {};
  if (::lstat(path.c_str(), &facts) != 0 && errno != ENOENT) return net::io_error("examine", path);
  const auto why = S_ISREG(facts.st_mode) ? why_to_keep(path, ancestry) : std::nullopt;
  Result<std::string> kept = why ? set_aside(path, facts.st_mtime) : std::string();
  if (!kept.ok()) return kept;
  if (why) {
    fmt::print(
        stderr,
        "vesperctl: warning: the existing {} is kept as {}. That file {}. Delete it when you "
        "no longer need it\n",
        path, kept.value(), *why);
  }
  VESPER_TRY(file.finish());
  lock.close();
  if (why) remove_kept_ancestors(path, kept.value());
  return kept;
}

}  // namespace vesper::ctl
