// A client that sends any bytes, valid HTTP or not, and reads the replies one by one.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/loop/file_descriptor.h"

namespace vesper::net_test {

struct RawReply {
  int status = 0;
  std::string head;
  std::string body;
};

class RawClient {
 public:
  // `from`: the client's own address.
  explicit RawClient(std::uint16_t port, const char* from = "127.0.0.1");
  bool is_connected() const { return socket_.is_open(); }
  // False: the server has closed the connection.
  bool send(std::string_view bytes);
  // The next reply; nothing if the connection ends or kPatience passes. `has_body`: false after a
  // HEAD.
  std::optional<RawReply> reply(bool has_body = true);
  // Whether nothing arrives for this long.
  bool is_quiet_for(std::chrono::milliseconds time);
  bool is_quiet() { return is_quiet_for({}); }
  // Whether the server closes within kPatience, without a byte before.
  bool is_closed();
  int socket() const { return socket_.get(); }

 private:
  bool fill();
  net::FileDescriptor socket_;
  std::string buffer_;
};

}  // namespace vesper::net_test
