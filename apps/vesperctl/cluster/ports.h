// Finds or checks free ports for a local cluster. Another process may take one before its node
// does; the node then reports it and ends.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "net/address/ip_list.h"

namespace vesper::ctl {

// Returns `count` addresses on 127.0.0.1. Base port 0: free ports from a random one on, below the
// range from which the system takes ports for connections: it could take a node's while the node is
// down. Errors: kIo, naming a port that is in use.
Result<std::vector<net::NodeAddress>> choose_addresses(std::uint64_t count,
                                                       std::uint16_t base_port);

// Errors: kIo, naming the first address that is not free.
Status check_free(const std::vector<net::NodeAddress>& addresses);

}  // namespace vesper::ctl
