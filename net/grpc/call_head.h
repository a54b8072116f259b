// Collects the values of a gRPC call's request headers.
#pragma once

#include "net/http/server_stream.h"

namespace vesper::net {

struct CallHead {
  // Records one header. Accepts arbitrary bytes, and truncates a value that is too long.
  void add(std::string_view name, std::string_view value, const Reactor& loop);

  std::string method;
  Credentials credentials;
  LoopTime deadline = kNever;
  bool is_post = false;
  bool is_grpc = false;
  bool is_gzip = false;  // the call's compressed messages use gzip
  bool has_token = false;
  bool has_origin = false;
  bool needs_leader = false;
  bool is_of_go_client = false;
};

}  // namespace vesper::net
