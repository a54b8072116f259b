// One event at the client's end of a connection: something that the client sends, or that reaches
// the client after all faults. Connections pass each ClientStep to the observers of the world. A
// ClientStep holds references, so it is valid only during the observer's call.
#pragma once

#include "sim/service/call.h"

namespace vesper::sim {

struct ClientStep {
  // The client no longer waits for the attempt.
  struct Cancelled {};
  // The client has closed the connection, or a simulated client has ended its program.
  struct Left {};
  // The connection is gone. This step comes after the Ending of each attempt that was still open.
  struct Disconnected {};
  // An Attempt is opened, a Message is sent, and a Reply or an Ending arrives.
  using What = std::variant<const Attempt*, const service::Message*, const service::Reply*,
                            const service::Ending*, Cancelled, Left, Disconnected>;

  const std::string& client;
  What what;
  std::uint64_t attempt = 0;  // Attempt::id
  bool is_outside = false;    // if true, `client` names one connection of a real program
};

}  // namespace vesper::sim
