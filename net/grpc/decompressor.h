// Decompresses the gzip messages of one connection. A small message can expand enormously. So
// Decompressor limits the size of each result, charges the result to a memory budget as it grows,
// and limits the work in each round of the event loop. GrpcSession owns the Decompressor.
#pragma once

#include "net/http/server_stream.h"

namespace vesper::net {

class Decompressor {
 public:
  Decompressor(const Reactor& loop, std::size_t message_bytes_max)
      : loop_(loop), message_bytes_max_(message_bytes_max) {}

  // Appends the decompressed bytes to `out`, and charges them to `share`. `gzip` may be malformed.
  std::optional<GrpcError> unpack(std::string_view gzip, Budget::Share& share, std::string& out);

 private:
  const Reactor& loop_;
  const std::size_t message_bytes_max_;
  LoopTime round_;
  std::size_t round_bytes_ = 0;
};

}  // namespace vesper::net
