// Formats a finished call as the fields of a JSON object, for the node's log and the audit log
// (apps/manual/operate/logs.md). The fields never contain a key's value, a password or a token.
#pragma once

#include <string>

#include "net/api/log/finished_call.h"

namespace vesper::net {

struct FieldLimits {
  std::size_t key_bytes = 0;   // a longer key or name is truncated
  std::size_t list_bytes = 0;  // beyond this output size, keys are counted but not listed
};

// Appends the fields to `out`, without enclosing braces. If call.request is null, the fields name
// only the call's first key.
void append_call_fields(const FinishedCall& call, FieldLimits most, std::string& out);

}  // namespace vesper::net
