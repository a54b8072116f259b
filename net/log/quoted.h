// Any bytes as a JSON string that is safe in a log, also after a tool has decoded it. Printable
// UTF-8 stays as it is. In the decoded string, each other byte and the backslash read \xNN, and
// \... marks the place where a long text is cut.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace vesper::net {

// `most`: so many of the bytes are shown.
void append_quoted(std::string_view bytes, std::size_t most, std::string& out);

inline std::string quoted_for_log(std::string_view bytes, std::size_t most = 200) {
  std::string text;
  append_quoted(bytes, most, text);
  return text;
}

}  // namespace vesper::net
