// Tells whether a WebSocket's message ends inside a JSON request. As in etcd, a request may span
// several messages, each of which counts as one line of text. JsonNesting only counts braces, and
// leaves syntax errors to the parser.
#pragma once

#include <cstdint>
#include <string_view>

#include "net/http/server_stream.h"

namespace vesper::net {

class JsonNesting {
 public:
  ServerStream::MessageKind feed(std::string_view line) {
    using enum ServerStream::MessageKind;
    if (depth_ == 0 && line.find_first_not_of(" \t\r\n") == std::string_view::npos) return kBlank;
    bool is_in_string = false;
    for (std::size_t i = 0; i < line.size(); ++i) {
      if (line[i] == '"') is_in_string = !is_in_string;
      if (is_in_string && line[i] == '\\') ++i;
      if (is_in_string) continue;
      if (line[i] == '{') ++depth_;
      if (line[i] == '}') --depth_;
    }
    if (depth_ > 0 && !is_in_string) return kUnfinished;  // a string cannot span lines
    depth_ = 0;
    return kFinished;
  }

 private:
  std::int64_t depth_ = 0;
};

}  // namespace vesper::net
