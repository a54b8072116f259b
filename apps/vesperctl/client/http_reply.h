// Parses the reply to an HTTP/1 request, from a node or from a proxy. Does no I/O.
#pragma once

#include <optional>
#include <string_view>

#include "apps/vesperctl/client/api.h"
#include "core/base/result.h"

namespace vesper::ctl {

struct ParsedReply {
  Reply reply;              // the caller fills in the fields from the JSON body with read_body()
  bool keep_alive = false;  // the connection can take another request
};

// `bytes` is everything received so far, and `has_ended` says that the connection is closed.
// Returns nullopt if more bytes are needed. Errors: kInvalid, kLimit.
Result<std::optional<ParsedReply>> parse_http_reply(std::string_view bytes, bool has_ended);

}  // namespace vesper::ctl
