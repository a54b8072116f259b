// Ends the line that --json prints, so that it parses whatever bytes its strings contain.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "core/base/json_object.h"
#include "core/base/text.h"

namespace vesper::app {

// JSON must be UTF-8, but a file's name need not be. Each other byte is escaped as Latin-1.
inline std::string finish_json_line(JsonObject& json) {
  const std::string bytes = json.finish();
  std::string line;
  for (std::string_view rest = bytes; !rest.empty();) {
    const auto first = static_cast<unsigned char>(rest.front());
    const std::size_t length = first < 0x80 ? 1 : first_utf8_sequence(rest).length;
    if (length == 0) line += fmt::format("\\u{:04x}", first);
    line += rest.substr(0, length);
    rest.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return line;
}

}  // namespace vesper::app
