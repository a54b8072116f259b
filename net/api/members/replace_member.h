// POST /peer/replace: a node with --auto-replace and an empty data directory asks a peer for a new
// member id, to replace the lost member whose address the node has
// (core/node/members/replacements.h). The body has the lost member's id, a blank, and the next
// unused member id, as far as the sender knows.
//
// The sender needs what a peer connection needs (net/peers/handshake.h): a proof of the members'
// secret, and with TLS a node's certificate for the lost member's host. The proof covers the
// next unused member id, so an eavesdropper cannot use the proof for a second replacement.
#pragma once

#include "core/start/place.h"
#include "net/api/replies.h"
#include "net/peers/handshake.h"
#include "net/tls/node_tls.h"

namespace vesper::net {

class Runtime;

namespace api {

struct ReplaceMember {
  static constexpr const char* kPath = "/peer/replace";

  NodeId lost;
  std::string url;
  bool has_credentials = false;

  // Errors: kInvalid.
  static Result<ReplaceMember> parse(const HttpRequest& request, const Runtime& runtime);
  node::Request asked() const { return node::ReplaceMember{lost, url, has_credentials}; }
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;
};

// Sends the request to the peer at `url`, whose list of members is `members`. Blocks.
// Errors: kUnavailable, with the peer's reason.
Status ask_to_replace(const std::string& url, const node::PeerAnswer& members, NodeId lost,
                      const Secret& secret, SSL_CTX* tls);

}  // namespace api

}  // namespace vesper::net
