// Finds the folder in which vesperd and vesperctl keep a user's files between runs.
#pragma once

#include <pwd.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <optional>

namespace vesper::app {

// Follows the XDG Base Directory Specification. Nullopt: this user has no home folder.
inline std::optional<std::filesystem::path> state_folder() {
  const char* const state = std::getenv("XDG_STATE_HOME");
  if (state != nullptr && *state == '/') return std::filesystem::path(state) / "vesper";
  const char* home = std::getenv("HOME");
  if (home == nullptr || *home != '/') {  // a service may have no such variable
    const passwd* const user = ::getpwuid(::getuid());
    if (user == nullptr || *user->pw_dir != '/') return std::nullopt;
    home = user->pw_dir;
  }
  return std::filesystem::path(home) / ".local/state/vesper";
}

}  // namespace vesper::app
