#include "apps/vesperctl/undo/bookmark.h"

#include <fmt/format.h>

#include <cstdlib>
#include <fstream>

#include "apps/vesperctl/part_file.h"

namespace vesper::ctl::undoing {

namespace {

std::filesystem::path state_directory() {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::filesystem::path(value == nullptr ? "" : value);
  };
  const std::filesystem::path given = variable("XDG_STATE_HOME");
  return (given.empty() ? variable("HOME") / ".local/state" : given) / "vesper";
}

}  // namespace

Bookmark::Bookmark(std::int64_t cluster, kv::KeyRange keys, kv::Revision to)
    : path_(state_directory() /
            fmt::format("undo-{:016x}-{}-{:016x}", static_cast<std::uint64_t>(cluster), to,
                        kv::Record({.key = keys.key, .value = keys.end}).hash())) {}

std::optional<kv::Revision> Bookmark::read() const {
  kv::Revision until = 0;
  std::ifstream(path_) >> until;
  return until > 0 ? std::optional(until) : std::nullopt;
}

Status Bookmark::write(kv::Revision until) const {
  std::error_code ignored;  // the file's error says more
  std::filesystem::create_directories(path_.parent_path(), ignored);
  PartFile file(path_);
  VESPER_TRY(file.begin());
  VESPER_TRY(file.append(fmt::format("{}\n", until)));
  return file.finish();
}

void Bookmark::remove() const {
  std::error_code ignored;
  std::filesystem::remove(path_, ignored);
}

}  // namespace vesper::ctl::undoing
