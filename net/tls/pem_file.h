// Splits a PEM file into its blocks, for OpenSSL to decode. OpenSSL's own reader skips a block in
// silence if it is indented or follows a byte order mark, and its errors name no line.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace vesper::net {

struct PemBlock {
  std::size_t line = 0;  // of its BEGIN
  std::string text;
};

// The blocks whose label ends with `kind`, such as "PRIVATE KEY"; at least one. Ignores text
// between blocks. Errors: kIo, kLimit, kInvalid; all name the file.
Result<std::vector<PemBlock>> read_pem_file(const std::string& path, std::string_view kind);
// The same for bytes that were read from `path`.
Result<std::vector<PemBlock>> parse_pem_file(const std::string& path, std::string_view bytes,
                                             std::string_view kind);

// For OpenSSL's readers of a block. Or they would ask on the terminal for a password.
inline int refuse_password(char* /*buffer*/, int /*size*/, int /*is_writing*/, void* /*user*/) {
  return -1;
}

}  // namespace vesper::net
