// Builds the reply that turns a connection into a WebSocket (RFC 6455). A browser lets a page of
// any site open a WebSocket, so HttpHandler::refusal_at must already have checked the Origin
// header. Cookies are never used for authentication.
#pragma once

#include "net/http/message.h"

namespace vesper::net {

// Returns status 101, or 400 if the request has no valid Sec-WebSocket-Key.
HttpReply websocket_reply(const HttpRequest& request, std::shared_ptr<ServerStream> stream);

}  // namespace vesper::net
