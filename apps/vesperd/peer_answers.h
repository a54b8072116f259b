// Asks the members for their lists of members, while this process runs no node.
#pragma once

#include <string>

#include "apps/vesperd/options.h"
#include "core/start/place.h"
#include "net/peers/client.h"

namespace vesper {

// The TLS settings with which this node calls its peers. Errors: those of net::make_context.
Result<net::TlsContext> calling_context(const VesperdOptions& options);
// Sends GET /members, and blocks. An error's message has no subject, because the caller puts the
// URL in front of it.
Result<node::PeerAnswer> ask_for_members(const std::string& url, const net::TlsContext& tls);
// Parses a PeerAnswer::record.
Result<node::PeerAnswer> read_answer(std::string_view record);

}  // namespace vesper
