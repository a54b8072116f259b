// Parses the file for --config, which has lines `name = value`. The syntax is like TOML, but quotes
// and the brackets of a list are optional, so a TOML library cannot read it. The parser does not
// know which options exist, and does no I/O.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace vesper {

struct Setting {
  std::size_t line = 0;
  std::string name;
  bool has_equals_sign = false;
  std::vector<std::string> values;
  // A # directly follows a value, as in `a#b`, so the user may have meant it as part of the value.
  bool touches_comment = false;
};

// Errors: kInvalid, naming `file`, the line and the setting.
Result<std::vector<Setting>> parse_config_file(std::string_view file, std::string_view bytes);

}  // namespace vesper
