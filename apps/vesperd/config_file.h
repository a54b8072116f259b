// The syntax of the file for --config: lines `name = value`, as in TOML, but quotes and the
// brackets of a list are optional, which a TOML library would refuse. It knows no options. Pure.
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
  // As in `a#b`, where the # may be meant as a part of the value.
  bool touches_comment = false;
};

// Errors: kInvalid, naming `file`, the line and the setting.
Result<std::vector<Setting>> parse_config_file(std::string_view file, std::string_view bytes);

}  // namespace vesper
