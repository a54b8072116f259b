// The reply that turns a connection into a WebSocket (RFC 6455). A browser lets any page
// ask for one, so HttpHandler::refusal_at must have checked the header Origin. Cookies never count.
#pragma once

#include "net/http/message.h"

namespace vesper::net {

// 101; or 400 if its key is invalid.
HttpReply websocket_reply(const HttpRequest& request, std::shared_ptr<ServerStream> stream);

}  // namespace vesper::net
