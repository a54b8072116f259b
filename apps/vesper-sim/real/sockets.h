// The TCP sockets of a real run, which are all on loopback. One thread waits for all of them.
// net::EventLoop does not fit here: it has its own thread, and waits in whole milliseconds.
#pragma once

#include <poll.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "net/loop/file_descriptor.h"

namespace vesper::app::real {

// The monotonic clock, which the nodes read too.
Instant read_clock();

// A node listens at kNodeHost. Its peers dial the same port at kProxyHost.
inline constexpr const char* kProxyHost = "127.0.0.1";
inline constexpr const char* kNodeHost = "127.0.0.2";

// Closes when its last owner drops it. A callback may do that.
class Socket {
 public:
  // Never blocks. Bytes for a broken connection are dropped.
  void send(std::string_view bytes);
  std::size_t unsent() const { return unsent_.size(); }
  // False: no byte has left, for example because the connection was refused.
  bool has_sent() const { return has_sent_; }
  std::uint16_t own_port() const;

  // Empty bytes: the connection has ended. That call is the last.
  std::function<void(std::string_view)> on_bytes;
  // Instead, for a socket that listens.
  std::function<void(std::shared_ptr<Socket>)> on_accept;
  bool is_reading = true;

 private:
  friend class Sockets;
  net::FileDescriptor file_;
  std::string unsent_;
  bool has_sent_ = false;
  bool has_ended_ = false;
};

class Sockets {
 public:
  // Listens at kProxyHost, on a port that the system chooses.
  std::shared_ptr<Socket> listen();
  std::shared_ptr<Socket> connect_to_node(std::uint16_t port);

  // Returns once a socket is ready, and at the latest at this reading of the clock.
  void wait(Instant until);
  // Reads, writes and accepts where the last wait() has found that possible.
  void serve();
  // The first refusal by the system, such as for too many files. Empty: there was none.
  const std::string& problem() const { return problem_; }

 private:
  std::shared_ptr<Socket> adopt(int file);
  void refused(const char* what);
  void take_input(Socket& socket);

  std::vector<std::weak_ptr<Socket>> all_;
  std::vector<pollfd> polled_;  // for the first ones of all_
  std::string problem_;
};

}  // namespace vesper::app::real
