// Passes a change of the members to the leader, as POST /members, because etcd's clients follow no
// redirect. The links between nodes cannot do it: the change may remove either end before the
// answer is sent. It runs on a thread of its own, one change at a time.
#pragma once

#include <future>

#include "net/api/members.h"
#include "net/tls/certificates.h"

namespace vesper::net::api {

class Relay {
 public:
  // Holds Overloaded if the last change has no answer yet.
  using Pending = std::shared_future<node::Answer>;
  // `authorization`: the client's header. Without one, this node's certificate counts as root.
  Pending send(const NodeAddress& leader, TlsContext tls, const ChangeMembers& change,
               std::string authorization);
  static bool is_answered(const Pending& pending) {
    return pending.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }

 private:
  Pending last_;  // so that no caller's copy is the last one, which would wait for the thread
};

}  // namespace vesper::net::api
