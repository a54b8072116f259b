#include "apps/vesperctl/backup/series.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <tuple>

#include "apps/vesperctl/backup/replacement.h"
#include "core/base/limits.h"
#include "core/base/text.h"
#include "net/disk/file_io.h"
#include "net/disk/posix_disk.h"

namespace vesper::ctl {

namespace {

constexpr const char* kProtectedSuffix = ".protected";

Status protect(const std::string& backup) {
  const std::string marker = backup + kProtectedSuffix;
  const net::FileDescriptor file(::open(marker.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  return file.is_open() ? net::sync_parent(marker) : net::io_error("create", marker);
}

// Adds the backups that stay to `rotation`, with a warning for each cause. Both lists have the
// newest backup first.
void report_kept(const std::vector<std::string>& marked, const std::vector<std::string>& too_old,
                 Rotation& rotation) {
  rotation.protected_backups.assign(too_old.rbegin(), too_old.rend());
  rotation.protected_backups.insert(rotation.protected_backups.end(), marked.rbegin(),
                                    marked.rend());
  if (!marked.empty()) {
    rotation.warnings.push_back(fmt::format(
        "the store has gone back, for example by a restore. Earlier backups may have writes that "
        "the store lacks, so they are kept: {} in all, the newest of them {}. A restore from one "
        "of them would lose the writes made since, which only the store and the newer backups "
        "have. When you no longer need the kept backups, delete them with their files *{}",
        marked.size(), marked.front(), kProtectedSuffix));
  }
  if (too_old.empty()) return;
  rotation.warnings.push_back(fmt::format(
      "a backup lists only the last {} leaders, and the cluster has had more between two backups. "
      "So the command cannot check that the store has all writes of the earlier backups, and keeps "
      "them: {} in all, the newest of them {}. Delete them when you no longer need them",
      limits::kTermStarts, too_old.size(), too_old.front()));
}

}  // namespace

Status BackupSeries::open(std::string directory) {
  while (directory.size() > 1 && directory.ends_with('/')) directory.pop_back();
  directory_ = std::move(directory);
  const auto unusable = [this](const char* operation) {
    Error why = net::io_error(operation, directory_);
    why.message += ". With --keep, name a directory that this user can write to";
    return why;
  };
  if (::mkdir(directory_.c_str(), 0700) == 0) {
    VESPER_TRY(net::sync_parent(directory_));
  } else if (errno != EEXIST) {
    return unusable("create");
  }
  lock_ = net::FileDescriptor(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock_.is_open()) return unusable("open");
  // If the file system does not support flock(), continue without the lock. If two backups then run
  // at the same time, one of them may fail.
  if (::flock(lock_.get(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) return {};
  fmt::print(stderr, "vesperctl: another process has locked {}: waiting\n", directory_);
  return ::flock(lock_.get(), LOCK_EX) == 0 ? Status() : net::io_error("lock", directory_);
}

Result<std::string> BackupSeries::begin_next(std::uint64_t cluster) {
  namespace fs = std::filesystem;
  const std::string prefix = fmt::format("vesper-{:016x}-", cluster);
  older_.clear();
  // Numbers order only the backups of one cluster. So this takes the time in the name, which
  // survives a copy, and within one second the file's time.
  std::tuple<std::string, fs::file_time_type, std::string> newest;
  std::error_code error;
  for (fs::directory_iterator at(directory_, error), end; at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    const std::size_t dash = name.find('-', prefix.size());
    if (!name.starts_with("vesper-") || dash == std::string::npos) continue;
    const auto number =
        parse_integer<std::uint32_t>(name.substr(prefix.size(), dash - prefix.size()));
    std::error_code ignored;
    if (!number || !fs::is_regular_file(at->symlink_status(ignored))) continue;
    const char* const rest = name.c_str() + dash + 1;
    const bool is_backup = ::fnmatch("????????T??????Z.backup", rest, 0) == 0;
    if (is_backup) newest = std::max(newest, {rest, at->last_write_time(ignored), name});
    if (!name.starts_with(prefix)) continue;
    if (is_backup) older_.emplace_back(*number, at->path());
    if (::fnmatch("????????T??????Z.backup.part-??????", rest, 0) == 0)
      fs::remove(at->path(), ignored);
  }
  if (error) return net::io_error("list", directory_, error.value());
  std::ranges::sort(older_);
  const std::string& name = std::get<2>(newest);
  newest_foreign_ = name.empty() || name.starts_with(prefix) ? "" : directory_ + '/' + name;
  return fmt::format("{}/{}{:06}-{:%Y%m%dT%H%M%S}Z.backup", directory_, prefix,
                     older_.empty() ? 1 : older_.back().first + 1, fmt::gmtime(std::time(nullptr)));
}

Result<Rotation> BackupSeries::rotate(std::size_t keep, Ancestry newest) const {
  VESPER_CHECK(keep > 0);
  Rotation rotation;
  if (!newest_foreign_.empty()) {
    rotation.warnings.push_back(fmt::format(
        "the previous backup, {}, belongs to another cluster. That is expected after a restore. "
        "Otherwise the nodes may have bootstrapped a new cluster on empty directories: check "
        "--data-dir and the mounts on all nodes. The other cluster's backups are kept",
        newest_foreign_));
  }
  std::vector<std::string> rotating, marked, too_old;
  // Each backup is compared with the next one that rotates, because the first run after a restore
  // may have failed before it wrote markers.
  Ancestry next = std::move(newest);
  for (auto each = older_.rbegin(); each != older_.rend(); ++each) {
    const std::string& path = each->second;
    if (::access((path + kProtectedSuffix).c_str(), F_OK) == 0) {
      marked.push_back(path);
      continue;
    }
    const auto read = read_ancestry(path);
    if (!read.ok()) {
      rotation.warnings.push_back(fmt::format(
          "{} is kept, because it cannot be read and may have later writes than the store: {}",
          path, read.error().message));
    } else if (read.value() && is_too_old_to_compare(next, *read.value())) {
      too_old.push_back(path);
    } else if (read.value() && !descends_from(next, *read.value())) {
      VESPER_TRY(protect(path));
      marked.push_back(path);
    } else {
      next = read.value().value_or(next);
      rotating.push_back(path);
    }
  }
  std::ranges::reverse(rotating);
  report_kept(marked, too_old, rotation);
  Status outcome;  // if one file cannot be removed, still remove the others
  for (std::size_t i = 0; i + keep <= rotating.size(); ++i) {
    const std::string& path = rotating[i];
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) outcome = net::io_error("remove", path);
    rotation.removed.push_back(path);
  }
  if (!outcome.ok()) return outcome.error();
  return rotation;
}

}  // namespace vesper::ctl
