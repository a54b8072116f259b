// What a client sends, and what really reaches it after all faults. Connections tell this to the
// observers of the world. A step is only valid while they are told.
#pragma once

#include "sim/service/call.h"

namespace vesper::sim {

struct ClientStep {
  // The client no longer waits for the attempt.
  struct Cancelled {};
  // The client has closed the connection, or a simulated client has ended its program.
  struct Left {};
  // Follows the endings of the connection's attempts.
  struct Disconnected {};
  // An Attempt is opened, a Message is sent, and a Reply or an Ending arrives.
  using What = std::variant<const Attempt*, const service::Message*, const service::Reply*,
                            const service::Ending*, Cancelled, Left, Disconnected>;

  const std::string& client;
  What what;
  std::uint64_t attempt = 0;  // Attempt::id
  bool is_outside = false;    // `client` names only one connection of a real program
};

}  // namespace vesper::sim
