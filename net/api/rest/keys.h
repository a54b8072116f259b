// Serves /kv/KEY, /kv and /txn. Each request becomes exactly one call of the service.
#pragma once

#include "net/api/rest/key_context.h"
#include "net/server/server.h"

namespace vesper::net::api {

// serve_keys and serve_transaction require that the route takes the request's method. Nullopt: the
// reply comes later, through `server`.
std::optional<HttpReply> serve_keys(const KeyContext& context, HttpServer& server,
                                    HttpTicket ticket, const HttpRequest& request);
std::optional<HttpReply> serve_transaction(const KeyContext& context, HttpServer& server,
                                           HttpTicket ticket, const HttpRequest& request);

}  // namespace vesper::net::api
