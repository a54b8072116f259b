// Finds out that a substitute has replaced this node's member, if no peer can say so in a frame.
// That happens when the node returns to an old data directory after all members in its log have
// been replaced too: each peer then refuses the connection, because it has another id. So a node
// without a leader asks one peer after another for the list of members.
#pragma once

#include "net/loop/event_loop.h"
#include "net/peers/client.h"

namespace vesper::net {

class Runtime;

class RemovalCheck : private Reactor::User {
 public:
  // Adds itself to the runtime's loop. Both arguments must outlive this object.
  RemovalCheck(Runtime& runtime, PeerClient& client);

 private:
  void end_round() override;
  LoopTime next_deadline() const override { return ask_at_; }
  void on_stop() override {}
  bool lacks_leader() const;
  void judge(NodeId asked, const std::string& url, const PeerReply& reply);

  Runtime& runtime_;
  PeerClient& client_;
  LoopTime ask_at_;
  std::size_t questions_ = 0;  // requests sent so far; selects the next member, round-robin
};

}  // namespace vesper::net
