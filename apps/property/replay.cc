#include "apps/property/replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "apps/source_id.h"
#include "core/base/hash.h"
#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/version.h"

namespace vesper::property {

namespace {

constexpr std::size_t kFileNameMax = 80;

}  // namespace

std::string file_name_of(const std::string& property) {
  std::string name = property.substr(0, kFileNameMax);
  bool is_unique = !name.empty() && name == property;
  for (char& each : name) {
    if (is_letter_or_digit(each)) continue;
    is_unique = is_unique && each == ' ';
    each = '_';
  }
  return is_unique ? name : fmt::format("{}_{:08x}", name, crc32c(as_bytes(property)));
}

std::string this_version() {
  return fmt::format("vesper-{}-{}", kVesperVersion, app::run_source_id());
}

std::optional<Replay> parse_replay(const std::string& text) {
  const std::size_t plus = text.find('+', text.rfind(':'));
  std::string spaced = text.substr(0, plus);
  std::replace(spaced.begin(), spaced.end(), ':', ' ');
  std::istringstream words(spaced);
  Replay replay;
  words >> replay.property >> replay.version >> replay.input_sum >> replay.seed >> replay.size;
  if (!words || replay.size < 0) return std::nullopt;
  if (plus != std::string::npos) {
    replay.shape = decode_shape(text.substr(plus + 1));
    if (!replay.shape) return std::nullopt;
  }
  for (std::size_t place = 0; words >> place;) replay.shrinks.push_back(place);
  return words.eof() ? std::optional(replay) : std::nullopt;
}

std::string command_for(const Replay& replay) {
  std::string command = fmt::format("{}={}:{}:{}:{}:{}", kReplayVariable, replay.property,
                                    replay.version, replay.input_sum, replay.seed, replay.size);
  for (const std::size_t place : replay.shrinks) command += fmt::format(":{}", place);
  if (replay.shape) command += '+' + encode_shape(*replay.shape);
  std::ifstream arguments("/proc/self/cmdline");
  for (std::string word; std::getline(arguments, word, '\0');) command += ' ' + shell_word(word);
  return command;
}

}  // namespace vesper::property
