// Reads the file for --config-file, with libyaml. etcd skips a key that it does not know. Here that
// is a warning, and an error if the key may have been meant as a protection. Pure.
#pragma once

#include "apps/vesperd/etcd/values.h"

namespace vesper::etcd_start {

// Errors: kInvalid, naming `file` and the line.
Result<Values> parse_yaml_file(const std::string& file, std::string_view bytes);

}  // namespace vesper::etcd_start
