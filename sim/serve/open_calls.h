// Follows what a real program waits for, so that the report of a hang can say so: its open
// watchers, and its calls that have no reply yet.
#pragma once

#include <deque>
#include <map>

#include "sim/service/client_step.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class OpenCalls final : public WorldObserver {
 public:
  // One line for each, the newest first, and at most ten. A call is left out during its first
  // second.
  std::string lines(Instant now) const;

  void on_client_step(Instant at, const ClientStep& step) override;

 private:
  struct Wait {
    Instant since;
    std::string what;
  };
  struct Open {
    std::string client;
    std::optional<Wait> call;  // not for a stream of messages
    std::deque<Wait> unconfirmed_watchers;
    std::map<node::WatchId, Wait> watchers;
  };

  static void take(Open& open, const service::Reply& reply);

  std::map<std::uint64_t, Open> open_;  // by Attempt::id
};

}  // namespace vesper::sim
