// etcd's errors in JSON.
#pragma once

#include "core/service/status.h"
#include "net/http/message.h"

namespace vesper::net::etcd {

HttpReply json_error(const service::RpcError& error);
// For a stream, `error` is an object: as its last message, and as a reply in place of all messages.
std::string json_stream_error(const service::RpcError& error);
HttpReply json_stream_refusal(const service::RpcError& error);

}  // namespace vesper::net::etcd
