// Reads a small file that an operator names: a configuration, an ip list, a secret, a certificate.
// It may also be a pipe.
#pragma once

#include <cstddef>
#include <string>

#include "core/base/result.h"

namespace vesper::net {

inline constexpr std::size_t kInputFileBytes = std::size_t{4} * 1024 * 1024;

// Blocking. Errors: kIo, kLimit; both name the file.
Result<std::string> read_input_file(const std::string& path,
                                    std::size_t bytes_max = kInputFileBytes);

}  // namespace vesper::net
