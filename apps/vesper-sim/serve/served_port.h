// A real listening socket of `vesper-sim serve`, for a simulated member or for the control URL.
#pragma once

#include "net/address/urls.h"
#include "net/tls/channel.h"
#include "net/tls/node_tls.h"

namespace vesper::app {

struct ServedPort {
  // Starts listening. If url.port is 0, the system chooses a port, which later calls reuse.
  // Errors: kIo, kInvalid (the address is not a loopback address).
  Status listen();
  // Returns a closed channel on failure, such as when the process has no file descriptor left.
  net::Channel accept() const;

  net::ListenUrl url;
  std::optional<NodeId> member;  // nullopt for the control URL
  std::shared_ptr<net::NodeTls> tls;
  bool is_gone = false;  // the port's stand-in (stand_in.h) has exited: close its connections
  net::FileDescriptor reserved;  // bound but not listening; holds the port while the member is down
  net::FileDescriptor listener;  // closed while the member is down
};
using ServedPorts = std::vector<std::shared_ptr<ServedPort>>;

}  // namespace vesper::app
