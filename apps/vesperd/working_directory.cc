#include "apps/vesperd/working_directory.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>

#include <cstdlib>
#include <tuple>

#include "apps/vesperd/foreign_directory.h"

namespace vesper {

namespace {

bool is_volume(const std::filesystem::path& folder) {
  struct statx own {};
  struct statx parent {};
  if (::statx(AT_FDCWD, folder.c_str(), 0, 0, &own) != 0 ||
      ::statx(AT_FDCWD, (folder / "..").c_str(), 0, 0, &parent) != 0)
    return false;
  // The attribute needs Linux 5.8.
  return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
         own.stx_dev_major != parent.stx_dev_major || own.stx_dev_minor != parent.stx_dev_minor;
}

// Hidden ones do not count: FORMER is also a home folder. An unreadable folder may have some.
bool has_visible_files(const std::filesystem::path& folder) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    if (!name.starts_with('.') && name != "lost+found") return true;
  }
  return error == std::errc::permission_denied;
}

}  // namespace

WorkingDirectory WorkingDirectory::enter() {
  const char* const variable = std::getenv("VESPER_WORKING_DIRS");
  const std::string both = variable == nullptr ? "" : variable;
  const std::size_t colon = both.find(':');
  if (colon == std::string::npos) return {};
  WorkingDirectory found;
  found.current_ = both.substr(0, colon);
  found.former_ = both.substr(colon + 1);
  std::error_code ignored;
  if (!std::filesystem::equivalent(".", found.current_, ignored) ||
      std::filesystem::equivalent(".", found.former_, ignored) ||
      !(is_volume(found.former_) || has_visible_files(found.former_)))
    return {};
  std::filesystem::current_path(found.former_, ignored);  // opening the data reports a failure
  return found;
}

Status WorkingDirectory::locate(std::string& data_directory) const {
  const std::string current = (current_ / data_directory).lexically_normal();
  const std::string former = (former_ / data_directory).lexically_normal();
  if (former_.empty() || current == former) return {};
  if (has_files_of_a_node(current) && has_files_of_a_node(former)) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("both {} and {} have a node's data: choose one with --data-dir",
                             current, former)};
  }
  const auto claim = [](const std::string& data, const std::filesystem::path& top) {
    return std::tuple(has_files_of_a_node(data), has_visible_files(data), is_volume(top));
  };
  data_directory = claim(current, current_) > claim(former, former_) ? current : former;
  return {};
}

}  // namespace vesper
