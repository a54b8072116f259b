// Sends HTTP/1.1 requests straight to the nodes of a real run, on persistent connections. A call
// has no timeout of its own.
#pragma once

#include <map>
#include <optional>

#include "apps/http_reply.h"
#include "apps/vesper-sim/real/sockets.h"
#include "core/base/types.h"

namespace vesper::app::real {

struct HttpCall {
  const char* method = "GET";
  std::string target;
  std::string body;
  std::string header;  // a whole line, or empty
};

struct HttpOutcome {
  std::optional<ParsedReply> reply;  // none: the connection was refused, or has broken
  bool was_sent = true;
};

class NodeCalls {
 public:
  using Then = std::function<void(const HttpOutcome&)>;
  // `ports`: by node. `sockets` must outlive this object.
  NodeCalls(Sockets& sockets, std::vector<std::uint16_t> ports)
      : sockets_(sockets), ports_(std::move(ports)), idle_(ports_.size()) {}

  // Returns the number of the call. `then` runs from Sockets::serve, at most once.
  std::uint64_t begin(NodeId node, const HttpCall& call, Then then);
  bool is_open(std::uint64_t call) const { return open_.contains(call); }
  // These close connections, and never run the `then` of their calls.
  void abandon(std::uint64_t call) { open_.erase(call); }
  void abandon_all(NodeId node);
  // Increases with each `then` that has run.
  std::uint64_t ended() const { return ended_; }

 private:
  struct Connection {
    std::shared_ptr<Socket> socket;
    std::uint64_t call = 0;  // its latest
  };
  struct Open {
    NodeId node;
    std::shared_ptr<Connection> connection;
    Then then;
    std::string received;
  };
  std::shared_ptr<Connection> connection_to(NodeId node);
  void take(std::uint64_t call, std::string_view bytes);

  Sockets& sockets_;
  const std::vector<std::uint16_t> ports_;
  std::vector<std::vector<std::shared_ptr<Connection>>> idle_;  // by node
  std::map<std::uint64_t, Open> open_;
  std::uint64_t begun_ = 0;
  std::uint64_t ended_ = 0;
};

}  // namespace vesper::app::real
