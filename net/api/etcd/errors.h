// etcd's errors in JSON.
#pragma once

#include <string>
#include <string_view>

#include "core/service/status.h"
#include "net/http/message.h"

namespace vesper::net::etcd {

// Clients compare etcd's texts, so a `cause` (Backend::cause_of) gets a field of its own.
HttpReply json_error(const service::RpcError& error, std::string_view cause = {});
// For a stream, `error` is an object: as its last message, and as a reply in place of all messages.
std::string json_stream_error(const service::RpcError& error, std::string_view cause);
HttpReply json_stream_refusal(const service::RpcError& error, std::string_view cause);

}  // namespace vesper::net::etcd
