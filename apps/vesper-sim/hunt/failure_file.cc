#include "apps/vesper-sim/hunt/failure_file.h"

#include <fmt/format.h>

#include <cstddef>
#include <filesystem>
#include <system_error>

#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/scenario_files.h"
#include "core/base/text.h"

namespace vesper::app {

namespace {

// A file's name has at most 255 bytes. This leaves room for the seed and all suffixes.
constexpr std::size_t kStemBytesMax = 200;

bool is_name_taken(const std::string& path) {
  std::error_code ignored;  // writing the file will report any error
  return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
}

bool file_has_text(const std::string& path, std::string_view text) {
  const Result<std::string> found = read_file(path);
  return found.ok() && found.value() == text;
}

}  // namespace

std::string failure_stem(const std::string& scenario_file, std::uint64_t seed) {
  std::string stem = scenario_stem(scenario_file);
  stem.resize(start_of_character(stem, kStemBytesMax));
  return fmt::format("{}_{}", stem, seed);
}

std::string failure_file(const std::string& base, std::optional<std::string_view> text) {
  for (std::size_t number = 1;; ++number) {
    const std::string name = number == 1 ? base : fmt::format("{}-{}", base, number);
    std::string file = name + ".toml";
    if (text && file_has_text(file, *text)) return file;
    if (!is_name_taken(file) && !is_name_taken(name + ".html")) return file;
  }
}

}  // namespace vesper::app
