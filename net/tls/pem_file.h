// Splits a PEM file into its blocks, for OpenSSL to decode. OpenSSL's own reader is not used for
// this, because it silently skips a block that is indented or follows a byte order mark, and its
// errors give no line number.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace vesper::net {

struct PemBlock {
  std::size_t line = 0;  // the number of the block's BEGIN line
  std::string text;
};

// Returns the blocks whose label ends with `kind`, such as "PRIVATE KEY", and fails if there is
// none. Ignores text between blocks. Errors: kIo, kLimit, kInvalid; all name the file.
Result<std::vector<PemBlock>> read_pem_file(const std::string& path, std::string_view kind);
// Like read_pem_file(), for bytes that were already read from `path`.
Result<std::vector<PemBlock>> parse_pem_file(const std::string& path, std::string_view bytes,
                                             std::string_view kind);

// The password callback for OpenSSL's PEM readers. Without it, they would prompt on the terminal.
inline int refuse_password(char* /*buffer*/, int /*size*/, int /*is_writing*/, void* /*user*/) {
  return -1;
}

}  // namespace vesper::net
