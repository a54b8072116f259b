// The replies of /kv, and the errors of /kv and /watch.
#pragma once

#include "core/service/status.h"
#include "net/api/rest/key_requests.h"

namespace vesper::net::api {

// Keeps a browser from caching the reply, running it, or loading it for a page of another site.
HttpReply with_private_headers(HttpReply reply);

HttpReply value_reply(const KeyRead& read, const kv::Outcome& outcome);
// Requires: the range has asked for one record more than the listing's limit.
HttpReply page_reply(const KeyListing& listing, const kv::Outcome& outcome);
// `knows_previous`: the change has asked for the key's previous record.
HttpReply change_reply(const KeyChange& change, const kv::Outcome& outcome, bool knows_previous);

// For an error of a `parse` in key_requests.h.
HttpReply bad_request_reply(const Error& error);
// Requires: `ending` has an error.
// `cause`: Backend::cause_of the ending's error.
HttpReply failure_reply(const service::Ending& ending, const std::string& cause);

}  // namespace vesper::net::api
