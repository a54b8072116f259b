// Explains why a bootstrap does not finish, if the cause is an initial member whose data directory
// belongs to an earlier, smaller cluster. That member serves its old cluster and never takes part
// in the bootstrap. While this node waits, it asks the initial members for their member lists, and
// logs a warning.
#pragma once

#include "net/loop/event_loop.h"
#include "net/peers/client.h"

namespace vesper::net {

class Runtime;

// The warning that `member` has an old data directory. `listed` is the size of the initial cluster.
std::string old_directory_warning(std::string_view member, std::size_t listed);

class InitialClusterCheck : private Reactor::User {
 public:
  // Adds itself to the runtime's loop. Both arguments must outlive this object.
  InitialClusterCheck(Runtime& runtime, PeerClient& client);

 private:
  void end_round() override;
  LoopTime next_deadline() const override { return ask_at_; }
  void on_stop() override {}

  Runtime& runtime_;
  PeerClient& client_;
  LoopTime ask_at_;
  std::size_t questions_ = 0;  // requests sent so far; selects the next member, round-robin
};

}  // namespace vesper::net
