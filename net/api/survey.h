// Asks all members for their /status, for GET /cluster: a browser may only ask the node that its
// page is from. However many pages are open, one survey runs at a time, and its result serves for a
// moment. Router owns it; only the loop's thread calls it.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "core/base/json_object.h"
#include "net/peers/client.h"

namespace vesper::net {
class Runtime;
}

namespace vesper::net::api {

class Survey : private Reactor::User {
 public:
  // Make it before the loop starts.
  Survey(Runtime& runtime, PeerClient& client);

  // `then` gets an object with each member's id, address, standing, and status or null.
  using Then = std::function<void(const std::vector<RawJson>&)>;
  void ask(Then then);

 private:
  struct Member {
    NodeId id;
    std::string address;
    const char* standing;
    std::string name;
    std::string client_address;
    std::optional<RawJson> status;
  };

  void begin();
  void ask_member(const std::string& address);
  void end_round() override;
  LoopTime next_deadline() const override;
  void on_stop() override {}

  Runtime& runtime_;
  PeerClient& client_;
  std::vector<RawJson> result_;
  LoopTime fresh_until_;
  std::vector<Then> waiting_;
  std::vector<Member> members_;
  LoopTime ends_;  // at the latest
  // Addresses. A resolver has no timeout of ours, so a request may outlast its survey.
  std::set<std::string> unanswered_;
};

}  // namespace vesper::net::api
