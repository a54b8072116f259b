// Unpacks the gzip messages of one connection. A few bytes can unpack to many, so it bounds each
// result, counts its memory while it grows, and limits the work of a round. GrpcSession owns it.
#pragma once

#include "net/http/server_stream.h"

namespace vesper::net {

class Decompressor {
 public:
  Decompressor(const Reactor& loop, std::size_t message_bytes_max)
      : loop_(loop), message_bytes_max_(message_bytes_max) {}

  // Appends to `out`, and lets the share grow by as much. Takes any bytes.
  std::optional<GrpcError> unpack(std::string_view gzip, Budget::Share& share, std::string& out);

 private:
  const Reactor& loop_;
  const std::size_t message_bytes_max_;
  LoopTime round_;
  std::size_t round_bytes_ = 0;
};

}  // namespace vesper::net
