#include "apps/vesperctl/backup/part_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "net/disk/file_io.h"
#include "net/disk/posix_disk.h"

namespace vesper::ctl {

namespace {

namespace fs = std::filesystem;

// The file that a symbolic link leads to, which may not exist yet. Stops at a link in /proc, such
// as the one behind /dev/stdout, and in a loop of links.
fs::path without_links(fs::path name) {
  constexpr int kLinksMax = 40;  // as in Linux
  std::error_code error;
  for (int links = 0; links < kLinksMax; ++links) {
    if (fs::canonical(name.parent_path(), error).string().starts_with("/proc/")) break;
    const fs::path target = fs::read_symlink(name, error);
    if (error) break;
    name = name.parent_path() / target;
  }
  return name;
}

// A rename would replace a pipe, a device or a link, and nothing would arrive there.
bool is_replaceable(const fs::path& name) {
  std::error_code ignored;
  const fs::file_status status = fs::symlink_status(name, ignored);
  return !fs::exists(status) || fs::is_regular_file(status);
}

}  // namespace

PartFile::~PartFile() {
  if (file_.is_open()) ::unlink(part_.c_str());
}

Status PartFile::begin() {
  const fs::path target = without_links(name_);
  if (!is_replaceable(target))
    return Error{ErrorCode::kIo,
                 name_ + " is a directory, a pipe or a device: name a regular file"};
  name_ = target;
  part_ = name_ + ".part-" + std::string(6, 'X');  // mkostemp replaces these
  file_ = net::FileDescriptor(::mkostemp(part_.data(), O_CLOEXEC));
  return file_.is_open() ? Status() : net::io_error("create", part_);
}

Status PartFile::append(std::string_view bytes) {
  constexpr std::size_t kWritebackBytes = std::size_t{4} * 1024 * 1024;
  VESPER_TRY(net::write_all(file_.get(), part_, bytes));
  unsubmitted_.size += bytes.size();
  if (unsubmitted_.size < kWritebackBytes) return {};
  // The disk works while more bytes are produced, so that sync() has little left.
  net::begin_write_back(file_.get(), std::exchange(unsubmitted_, {unsubmitted_.end(), 0}));
  return {};
}

Status PartFile::sync() {
  return ::fsync(file_.get()) == 0 ? Status() : net::io_error("sync", part_);
}

Status PartFile::finish() {
  VESPER_TRY(sync());
  if (::rename(part_.c_str(), name_.c_str()) != 0) return net::io_error("rename", part_);
  file_.close();
  return net::sync_parent(name_);
}

}  // namespace vesper::ctl
