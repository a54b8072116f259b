// A finished call as the fields of a JSON object, for the log and the audit log
// (apps/manual/AUDIT.md). They never contain a value, a password or a token.
#pragma once

#include <string>

#include "net/api/finished_call.h"

namespace vesper::net {

struct FieldLimits {
  std::size_t key_bytes = 0;   // of one key or name
  std::size_t list_bytes = 0;  // once the text is so long, further keys are only counted
};

// Without braces. If the call lacks its request, only its first key is named.
void append_call_fields(const FinishedCall& call, FieldLimits most, std::string& out);

}  // namespace vesper::net
