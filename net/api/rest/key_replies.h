// The replies of /kv and /txn, and the errors of these routes and of /watch.
#pragma once

#include "core/service/status.h"
#include "net/api/rest/key_context.h"
#include "net/api/rest/key_requests.h"
#include "net/api/rest/txn_request.h"

namespace vesper::net::api {

// Keeps a browser from caching the reply, running it, or loading it for a page of another site.
HttpReply with_private_headers(HttpReply reply);

// Each turns the service's reply to the request's call into the reply for the client.
HttpReply reply_to(const KeyRead& read, const service::Reply& reply, const KeyContext& context);
HttpReply reply_to(const KeyListing& listing, const service::Reply& reply,
                   const KeyContext& context);
HttpReply reply_to(const KeyChange& change, const service::Reply& reply, const KeyContext& context);
HttpReply reply_to(const KeyRenewal& renewal, const service::Reply& reply,
                   const KeyContext& context);
HttpReply reply_to(const KeyTransaction& transaction, const service::Reply& reply,
                   const KeyContext& context);

// For an error of a `parse` in key_requests.h.
HttpReply bad_request_reply(const Error& error);
// 415 if the request's body is compressed, or in a charset other than UTF-8.
std::optional<HttpReply> refusal_of_body(BodyCoding coding);
// Requires: `ending` has an error.
// `cause`: Backend::cause_of the ending's error.
HttpReply failure_reply(const service::Ending& ending, const std::string& cause);

}  // namespace vesper::net::api
