#include "apps/vesperctl/backup/series.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <ctime>
#include <filesystem>

#include "core/base/text.h"
#include "net/disk/file_io.h"
#include "net/disk/posix_disk.h"

namespace vesper::ctl {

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
  std::error_code error;
  for (fs::directory_iterator at(directory_, error), end; at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    const std::size_t dash = name.find('-', prefix.size());
    if (!name.starts_with(prefix) || dash == std::string::npos) continue;
    const auto number =
        parse_integer<std::uint32_t>(name.substr(prefix.size(), dash - prefix.size()));
    std::error_code ignored;
    if (!number || !fs::is_regular_file(at->symlink_status(ignored))) continue;
    const char* const rest = name.c_str() + dash + 1;
    if (::fnmatch("????????T??????Z.backup", rest, 0) == 0)
      older_.emplace_back(*number, at->path());
    if (::fnmatch("????????T??????Z.backup.part-??????", rest, 0) == 0)
      fs::remove(at->path(), ignored);
  }
  if (error) return net::io_error("list", directory_, error.value());
  std::ranges::sort(older_);
  return fmt::format("{}/{}{:06}-{:%Y%m%dT%H%M%S}Z.backup", directory_, prefix,
                     older_.empty() ? 1 : older_.back().first + 1, fmt::gmtime(std::time(nullptr)));
}

Result<std::vector<std::string>> BackupSeries::remove_oldest(std::size_t keep) const {
  VESPER_CHECK(keep > 0);
  std::vector<std::string> removed;
  Status outcome;  // if one file cannot be removed, still remove the others
  for (std::size_t i = 0; i + keep <= older_.size(); ++i) {
    const std::string& path = older_[i].second;
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) outcome = net::io_error("remove", path);
    removed.push_back(path);
  }
  if (!outcome.ok()) return outcome.error();
  return removed;
}

}  // namespace vesper::ctl
