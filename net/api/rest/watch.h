// Serves GET /watch: one watcher of the service, as a stream of server-sent events.
#pragma once

#include "net/api/rest/key_context.h"
#include "net/server/server.h"

namespace vesper::net::api {

// Nullopt: the reply is a stream, which `server` owns.
std::optional<HttpReply> serve_watch(const KeyContext& context, HttpServer& server,
                                     HttpTicket ticket, HttpRequest request);

}  // namespace vesper::net::api
