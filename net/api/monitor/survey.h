// Asks all members one question, for GET /cluster or GET /top: a browser may only ask the node that
// its page is from. However many pages are open, one survey runs at a time, and its result serves
// for a moment. Only the loop's thread calls it.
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
  struct Question {
    std::string_view target;
    std::string (*proof)(const Runtime&);
    std::size_t reply_bytes_max;
    bool asks_itself = true;
  };
  struct Member {
    NodeId id;
    std::string address;
    const char* standing;
    std::string name;
    std::string client_address;
    PeerReply reply;
  };

  // Make it before the loop starts.
  Survey(Runtime& runtime, PeerClient& client, const Question& question);

  using Then = std::function<void(const std::vector<Member>&)>;
  void ask(Then then);

 private:
  void begin();
  void ask_member(const std::string& address);
  void end_round() override;
  LoopTime next_deadline() const override;
  void on_stop() override {}

  Runtime& runtime_;
  PeerClient& client_;
  const Question question_;
  std::vector<Member> result_;
  LoopTime fresh_until_;
  std::vector<Then> waiting_;
  std::vector<Member> members_;
  LoopTime ends_;  // at the latest
  // Addresses. A resolver has no timeout of ours, so a request may outlast its survey.
  std::set<std::string> unanswered_;
};

Survey::Question status_question();
// An object with each member's id, address, standing, and status or null.
std::vector<RawJson> statuses_of(const std::vector<Survey::Member>& members);

}  // namespace vesper::net::api
