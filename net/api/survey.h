// Asks all members for their /status, for GET /cluster: a browser may only ask the node that its
// page is from. However many pages are open, one survey runs at a time, on threads of its own, and
// its result serves for a moment. Service owns it; only the loop's thread calls it.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <string>
#include <vector>

#include "net/loop/event_loop.h"

namespace vesper::net {
class Runtime;
}

namespace vesper::net::api {

class Survey {
 public:
  explicit Survey(Runtime& runtime) : runtime_(runtime) {}

  // `then` gets a JSON array with each member's id, address, standing, and status or null.
  using Then = std::function<void(const std::string&)>;
  void ask(Then then);

  using Questions = std::map<std::string, std::shared_future<std::string>>;  // by address

 private:
  void begin();
  void end(std::string result);

  Runtime& runtime_;
  std::string result_;
  LoopTime fresh_until_;
  std::vector<Then> waiting_;
  Questions questions_;        // only for the thread of running_
  std::future<void> running_;  // its destructor waits for the thread
};

}  // namespace vesper::net::api
