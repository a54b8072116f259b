// Where a simulated member or the control URL listens.
#pragma once

#include "net/address/urls.h"
#include "net/tls/channel.h"
#include "net/tls/node_tls.h"

namespace vesper::app {

struct ServedPort {
  // Chooses a port for 0, and keeps it from now on. Errors: kIo, kInvalid (it is not on loopback).
  Status listen();
  // Not open: the process has no descriptor left.
  net::Channel accept() const;

  net::ListenUrl url;
  std::optional<NodeId> member;  // none: the control URL
  std::shared_ptr<net::NodeTls> tls;
  bool is_gone = false;          // with its stand-in, so its connections end
  net::FileDescriptor reserved;  // only bound
  net::FileDescriptor listener;  // closed while the member is down
};
using ServedPorts = std::vector<std::shared_ptr<ServedPort>>;

}  // namespace vesper::app
