// What an operator can set about a node's APIs.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace vesper::net {

struct RouterOptions {
  std::vector<std::string> names;  // by which clients know this node too (net/api/own_names.h)
  std::chrono::seconds token_time = std::chrono::hours(24);
  std::optional<std::size_t> body_bytes_max;  // of a client's HTTP request; none: each route's own
};

}  // namespace vesper::net
