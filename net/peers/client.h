// Asks another member over HTTP, for what the links between members cannot carry.
#pragma once

#include <map>

#include "core/base/limits.h"
#include "net/loop/event_loop.h"
#include "net/loop/thread_pool.h"
#include "net/tls/node_tls.h"

namespace vesper::net {

struct PeerRequest {
  std::string url;
  std::string target;
  std::string body;  // JSON for a POST; empty: a GET
  std::map<std::string, std::string> headers;
  std::chrono::milliseconds connect_timeout{500};
  std::chrono::milliseconds timeout{1000};  // for each read or write, and for the reply's body
  std::size_t reply_bytes_max = std::size_t{1024} * 1024;
};

struct PeerReply {
  int status = 0;  // 0: there is no complete reply
  std::string body;
  std::string problem;       // why not, as words that follow the URL
  bool is_rejected = false;  // the request has had no effect
  bool asks_for_retry = false;
};

// Blocks, and a resolver may exceed the timeouts. `tls` is needed only for https://.
PeerReply ask_peer(const PeerRequest& request, SSL_CTX* tls);

// Does that beside the event loop. It must outlive the loop's thread, which alone calls it.
class PeerClient {
 public:
  // `tls` may be null.
  PeerClient(EventLoop& loop, NodeTls* tls) : loop_(loop), tls_(tls) {}

  // `then` runs once, in a later round.
  void ask(PeerRequest request, std::function<void(const PeerReply&)> then);

 private:
  EventLoop& loop_;
  NodeTls* const tls_;
  // Enough that no request waits for another: two Surveys have at most kNodes each in progress,
  // and Relay, PeerAccess and InitialClusterCheck have one each.
  ThreadPool threads_{2 * limits::kNodes + 3};
};

}  // namespace vesper::net
