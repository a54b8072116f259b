// Parses the reply to an HTTP/1 request, from a node or from a proxy. Does no I/O.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace vesper::app {

struct ParsedReply {
  int status = 0;
  std::string body;
  std::string outcome;      // the header Vesper-Outcome: "", "rejected" or "unknown"
  std::string retry_after;  // the header Retry-After, in seconds
  bool keep_alive = false;  // the connection can take another request
};

// `bytes` is everything received so far, and `has_ended` says that the connection is closed.
// Returns nullopt if more bytes are needed. Errors: kInvalid, kLimit.
Result<std::optional<ParsedReply>> parse_http_reply(std::string_view bytes, bool has_ended);

}  // namespace vesper::app
