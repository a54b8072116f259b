// What the headers of a gRPC call say.
#pragma once

#include "net/http/server_stream.h"

namespace vesper::net {

struct CallHead {
  // Takes any bytes, and cuts what is too long.
  void add(std::string_view name, std::string_view value, const Reactor& loop);

  std::string method;
  Credentials credentials;
  LoopTime deadline = kNever;
  bool is_post = false;
  bool is_grpc = false;
  bool is_gzip = false;  // those of its messages that are compressed
  bool has_token = false;
  bool has_origin = false;
  bool needs_leader = false;
  bool is_of_go_client = false;
};

}  // namespace vesper::net
