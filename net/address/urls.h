// Lists of URLs, as people give them to a node that is started by name. Blanks around an element
// and empty elements are skipped. Pure.
#pragma once

#include <string_view>

#include "core/node/initial_cluster.h"

namespace vesper::net {

// "URL,URL", each tidied and as parse_address wants it. Errors: kInvalid (also: none), kLimit.
Result<raft::Urls> parse_urls(std::string_view text);

// The first that is not on loopback, because a client may be on another machine; or else the first.
// Empty: there is none.
std::string url_for_clients(const raft::Urls& urls);

// "NAME=URL,NAME=URL". A name is repeated for each of its URLs. Errors: kInvalid, kLimit.
Result<node::InitialCluster> parse_initial_cluster(std::string_view text, std::string_view token);

}  // namespace vesper::net
