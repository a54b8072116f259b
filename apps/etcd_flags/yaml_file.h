// Parses the file for --config-file, with libyaml. etcd ignores an unknown key. vesperd warns about
// such a key, and refuses the file if the key may have been meant as a security setting.
#pragma once

#include "apps/etcd_flags/values.h"

namespace vesper::etcd_start {

// Errors: kInvalid, naming `file` and the line.
Result<Values> parse_yaml_file(const std::string& file, std::string_view bytes);

}  // namespace vesper::etcd_start
