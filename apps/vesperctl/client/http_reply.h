// Parses the reply to an HTTP/1 request, from a node or from a proxy in front of a node. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "apps/vesperctl/client/api.h"
#include "core/base/result.h"

namespace vesper::ctl {

struct ParsedReply {
  Reply reply;              // without what read_body() sets
  bool keep_alive = false;  // the connection can take another request
};

// `bytes`: all that has arrived. `has_ended`: no more will. Nullopt: the reply is incomplete.
// Errors: kInvalid, kLimit.
Result<std::optional<ParsedReply>> parse_http_reply(std::string_view bytes, bool has_ended);

}  // namespace vesper::ctl
