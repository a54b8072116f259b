// The last state of a connection: sends the remaining output, and then closes the socket. The
// socket may first linger (stay open for a while), because closing with unread input resets the
// connection, and the client may then lose the reply.
#pragma once

#include "net/http/transport.h"

namespace vesper::net {

class ClosingConnection {
 public:
  ClosingConnection(Transport& transport, Successor kind)
      : transport_(transport), must_linger_(kind == Successor::kLingering) {}

  void on_readable() {
    Channel& channel = transport_.channel().local();
    if (channel.is_open() && !channel.discard()) transport_.close();
  }
  void flush() {
    if (is_lingering_ || !transport_.send_all() || !transport_.channel().recall()) return;
    // A connection in a reserved seat (a slot kept for other nodes) never lingers, because another
    // node may need the seat.
    is_lingering_ =
        !transport_.has_reserved_seat() && (must_linger_ || transport_.channel().has_input());
    if (!is_lingering_) return transport_.close();
    transport_.channel().local().end_output();
    transport_.set_timeout(kPauseTime);
    transport_.watch(0);
  }
  void on_deadline() {
    if (!is_lingering_ || transport_.is_reading()) return transport_.close();
    transport_.set_timeout(kDiscardTime);
    transport_.watch(EPOLLIN);
  }

 private:
  // Lingering has two phases. For kPauseTime nothing is read: most clients see the reply and close,
  // without sending the rest of a long body. Then input is read and discarded for kDiscardTime,
  // because some clients read the reply only after they have sent everything.
  static constexpr std::chrono::milliseconds kPauseTime{100};
  static constexpr std::chrono::milliseconds kDiscardTime{2000};

  Transport& transport_;
  const bool must_linger_;
  bool is_lingering_ = false;
};

}  // namespace vesper::net
