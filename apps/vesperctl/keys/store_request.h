// One request of etcd's API, in its JSON form.
#pragma once

#include <string>

#include "apps/vesperctl/commands.h"
#include "core/base/json_object.h"
#include "net/json/fields.h"

namespace vesper::ctl {

struct StoreReply {
  int status = 0;    // an ExitStatus. After a failure, the cause is already on standard error.
  std::string body;  // empty if there was no reply
  rapidjson::Document parsed;
};

// Makes one attempt, because the node itself waits for a leader. `method` is such as "kv/range".
StoreReply send_to_store(const StoreCommand& options, const std::string& method,
                         JsonObject& request);
// Prints the reply's body as a line, if the command has --json.
void print_if_json(const StoreCommand& options, const StoreReply& reply);

// The message of a failed request or stream, or else `usual`.
std::string error_in(net::JsonFields reply, const char* usual);
// etcd's JSON has 64-bit numbers in strings, and omits zeros.
std::int64_t int64_in(net::JsonFields object, const char* name);

}  // namespace vesper::ctl
