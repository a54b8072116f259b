#include "apps/vesper-sim/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <set>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/scenario_files.h"
#include "core/base/text.h"

// The installation directories. Unless the build defines them, meson's defaults apply.
#ifndef VESPER_BINDIR
#define VESPER_BINDIR "/usr/local/bin"
#define VESPER_DATADIR "/usr/local/share/vesper"
#endif

namespace vesper::app {

namespace {

namespace fs = std::filesystem;

constexpr const char* kOwnFolder = "scenarios";

// Finds the folder of the bundled scenarios. Paths relative to the executable are tried first, so
// that an installation can be moved, and a development build does not use installed scenarios.
fs::path bundled_folder() {
  std::error_code error;
  const fs::path program = fs::read_symlink("/proc/self/exe", error).parent_path();
  fs::path installed = VESPER_DATADIR "/scenarios";
  for (const fs::path& folder : {program / installed.lexically_relative(VESPER_BINDIR),
                                 program / "../scenarios", program / "../../scenarios"}) {
    if (!scenario_files_in(folder).empty()) return fs::canonical(folder, error);
  }
  return installed;
}

std::vector<std::string> scenario_names() {
  std::set<std::string> names;
  for (const fs::path& folder : {fs::path(kOwnFolder), bundled_folder()}) {
    for (const std::string& file : scenario_files_in(folder)) names.insert(fs::path(file).stem());
  }
  return {names.begin(), names.end()};
}

// The user's own scenarios, then the lessons with split_vote, then the incidents. The other bundled
// scenarios are vesper's regression tests.
std::vector<std::string> featured_names() {
  const fs::path bundled = bundled_folder();
  std::vector<std::string> names;
  if (std::error_code error; !fs::equivalent(kOwnFolder, bundled, error)) {
    for (const std::string& file : scenario_files_in(kOwnFolder))
      names.push_back(fs::path(file).stem());
  }
  const std::vector<std::string> all = scenario_names();
  for (const char* const prefix : {"lesson_", "split_vote", "incident_"}) {
    for (const std::string& name : all) {
      if (name.starts_with(prefix) && !std::ranges::contains(names, name)) names.push_back(name);
    }
  }
  return names;
}

std::string where_to_look() {
  const std::string folder = bundled_folder();
  return scenario_files_in(folder).empty()
             ? fmt::format("The bundled scenarios are missing from {}: install vesper again",
                           folder)
             : fmt::format("The bundled scenarios are in {}", folder);
}

std::string nearest_scenario(const std::string& typed) {
  const std::string stem = fs::path(typed).stem();
  const std::vector<std::string> names = scenario_names();
  const std::string nearest = suggestion(stem, names);
  // The documentation names the incident scenarios without the prefix "incident_", so users may
  // omit the prefix too.
  const std::string incident = "incident_" + stem;
  return std::ranges::binary_search(names, incident) ? suggestion(incident, names) : nearest;
}

// The first line of the scenario's title, or of the error message if the file is invalid.
std::string scenario_title(const std::string& name) {
  const Result<sim::Scenario> loaded = load_scenario(name);
  const std::string& text = loaded.ok() ? loaded.value().name : loaded.error().message;
  return text.substr(0, text.find('\n'));
}

}  // namespace

Result<std::string> find_scenario(const std::string& name) {
  const fs::path file = name + ".toml";
  std::error_code error;
  for (const fs::path& path : {fs::path(name), file, kOwnFolder / file, bundled_folder() / file}) {
    if (fs::is_regular_file(path, error)) return path.string();
  }
  return invalid(
      fmt::format("{}: neither a file nor a name in the folder scenarios{}\n"
                  "vesper-sim list --all shows all names. {}",
                  name, nearest_scenario(name), where_to_look()));
}

std::vector<std::string> scenario_files() {
  const std::vector<std::string> own = scenario_files_in(kOwnFolder);
  return own.empty() ? scenario_files_in(bundled_folder()) : own;
}

std::vector<std::string> scenario_files_in(const std::string& folder) {
  std::vector<std::string> files;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) {
    if (entry.path().extension() == ".toml")
      files.push_back(entry.path().lexically_normal().string());
  }
  std::sort(files.begin(), files.end());
  return files;
}

Result<std::vector<std::string>> known_failures_in(const std::string& folder) {
  std::vector<std::string> files;
  std::error_code error;
  constexpr auto kFollow = fs::directory_options::follow_directory_symlink;
  for (fs::recursive_directory_iterator entry(folder, kFollow, error), end; entry != end;
       entry.increment(error)) {
    const fs::path& path = entry->path();
    if (path.filename() == kPoorFolder) entry.disable_recursion_pending();
    if (path.extension() == ".toml") files.push_back(path.lexically_normal().string());
  }
  std::ranges::sort(files);
  if (error && fs::is_directory(folder)) {
    return Error{ErrorCode::kIo, fmt::format("--known-failures: cannot read all of {}: {}", folder,
                                             error.message())};
  }
  return files;
}

int list_command(const ListCommand& command) {
  const std::string& text = command.text;
  const std::vector<std::string> all = scenario_names();
  const std::vector<std::string> names = command.all || !text.empty() ? all : featured_names();
  bool is_found = names.size() < all.size();
  for (const std::string& name : names) {
    const std::string line = fmt::format("{:<36} {}", name, scenario_title(name));
    if (ascii_lower_case(line).find(ascii_lower_case(text)) == std::string::npos) continue;
    fmt::print("{}\n", line);
    is_found = true;
  }
  std::fflush(stdout);
  if (!is_found && !text.empty())
    fmt::print(stderr, "{}: no scenario has this in its name or title\n", text);
  if (names.size() < all.size()) {
    fmt::print(stderr,
               "\nvesper-sim list --all shows {} more, and vesper-sim list TEXT searches all.\n",
               all.size() - names.size());
  }
  fmt::print(stderr, "{}\n", where_to_look());
  return is_found ? kExitPassed : kExitBadInput;
}

}  // namespace vesper::app
