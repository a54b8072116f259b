// A simulated client with a stream of watchers. It polls, adds and removes watchers, and asks for
// progress. After any failure, and sometimes without one, it opens a new stream at any node and
// continues each watcher after the last revision that it has heard of, as etcd's clients do. The
// old stream stays behind, like that of a client that does not read. Crowd owns it.
#pragma once

#include <map>

#include "core/node/requests.h"
#include "sim/world/calls.h"

namespace vesper::sim {

class WatchClient {
 public:
  // Its views are valid until on_end. Send it to node().
  node::Request next(RandomStream& draws, const CallMix& mix, std::uint32_t nodes);
  NodeId node() const { return node_; }
  // `answer` is nullptr if the client stopped waiting.
  void on_end(RequestId id, const node::Request& request, const node::Answer* answer);

 private:
  struct Watcher {
    std::string key;
    std::string end;
    kv::Interest interest;  // without the keys
    kv::Revision next = 0;
    std::optional<RequestId> stream;  // that has it
    kv::Caller caller;
  };
  static Watcher draw(RandomStream& draws, const CallMix& mix);
  void on_news(const node::News& news);

  NodeId node_;
  std::optional<RequestId> stream_;
  std::map<node::WatchId, Watcher> watchers_;
};

}  // namespace vesper::sim
