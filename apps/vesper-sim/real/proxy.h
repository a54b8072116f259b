// Stands between the nodes of a real run, and treats their connections as the scenario's links say.
//
// A node sends its frames on connections that it has dialled, and names itself in their first line
// (net/peers/handshake.h). So each connection belongs to one direction of a link. While that
// direction is cut, the proxy drops all bytes. Once the direction works again, the proxy closes the
// connections that have lost bytes, because a stream must not go on after a gap. A connection that
// names no node, such as that of vesperctl, is affected only by `unplug`.
#pragma once

#include <deque>
#include <list>
#include <optional>

#include "apps/vesper-sim/real/sockets.h"
#include "sim/world/links.h"

namespace vesper::app::real {

class Proxy {
 public:
  // Opens a port for each node. `sockets` and `links` must outlive the proxy.
  Proxy(Sockets& sockets, const sim::Links& links, const sim::WorldConfig& config);

  // By node.
  std::vector<std::uint16_t> ports() const;
  // Passes on what is due, and returns when more will be due. Call it before each wait.
  Instant forward();

 private:
  struct Chunk {
    Instant due;
    std::string bytes;  // empty: the sender has closed
  };
  // The bytes from one end of a connection.
  struct Stream {
    std::shared_ptr<Socket> sender;
    std::deque<Chunk> waiting;
    std::size_t waiting_bytes = 0;
    bool has_ended = false;  // the chunk that says so is no longer waiting
  };
  struct Connection {
    sim::MachineId to;
    std::optional<sim::MachineId> from;
    Stream of_caller;
    Stream of_callee;  // without a sender until the first bytes have passed
    bool has_begun = false;
    bool has_lost_bytes = false;
  };

  void accept(sim::MachineId to, std::shared_ptr<Socket> caller);
  void take(Connection& connection, Stream& stream, std::string_view bytes);
  bool passes(const Connection& connection) const;
  Instant forward(Connection& connection, Stream& stream, Stream& opposite, Instant now);
  bool is_over(const Connection& connection) const;

  Sockets& sockets_;
  const sim::Links& links_;
  RandomStream delays_;
  std::vector<std::shared_ptr<Socket>> listeners_;  // by node
  std::list<Connection> connections_;
};

}  // namespace vesper::app::real
