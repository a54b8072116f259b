// Decides who is a member, for requests at a listener that is only for peers. That listener has
// other TLS than the clients', or none, so it gives nothing but the list of members to anybody
// else.
//
// A member knows the cluster's secret, if there is one. With verified TLS its certificate is also
// for the host of a member's peer URL, unless it has moved and the secret vouches for it. Router
// owns this class.
#pragma once

#include "net/http/message.h"
#include "net/peers/client.h"
#include "net/peers/member_list.h"

namespace vesper::net {

class Runtime;

namespace api {

// For the header Vesper-Proof. That of a change is valid only while the term and the members last,
// so an eavesdropper cannot repeat it.
std::string proof_for_status(const Runtime& runtime);
std::string proof_for_change(const Runtime& runtime, std::string_view body);

class PeerAccess {
 public:
  PeerAccess(Runtime& runtime, PeerClient& client) : runtime_(runtime), client_(client) {}

  // Nullopt: serve it. A member then has root's certificate in its credentials.
  std::optional<HttpReply> admit(HttpRequest& request);

 private:
  std::vector<std::string> known_urls() const;
  std::vector<std::string> reported_urls() const;
  bool has_host_of_member(const TlsSession& tls);
  void ask_for_members();
  void ask_next(std::vector<MemberList> found);

  Runtime& runtime_;
  PeerClient& client_;
  // A node that was down may not know the leader yet. The members that it knows tell it these.
  std::vector<MemberList> reports_;
  LoopTime asked_at_;
  std::deque<std::string> unanswered_;  // the URLs of this round; the first is being asked
};

}  // namespace api

}  // namespace vesper::net
