// A connection from another node, after its upgrade from HTTP. All input goes to a ByteStream.
// The event loop takes the socket back from the I/O thread, so that Raft's messages never wait
// behind clients.
#pragma once

#include "net/buffers.h"
#include "net/http/transport.h"

namespace vesper::net {

class UpgradedConnection {
 public:
  UpgradedConnection(ServerContext& server, Transport& transport,
                     std::shared_ptr<ByteStream> stream, std::string input)
      : loop_(server.loop),
        limits_(server.limits),
        transport_(transport),
        stream_(std::move(stream)),
        input_(std::move(input)),
        share_(server.budgets.peer_bodies, transport.client()->peer_bodies) {
    set_timeout();
  }

  void on_readable() {
    if (transport_.receive(input_) == 0) return;
    if (is_trusted() && loop_.now() >= next_receipt_) {
      next_receipt_ = loop_.now() + ByteStream::kReceiptInterval;
      transport_.output() += '.';
      transport_.schedule_flush();
    }
    feed();
  }
  void flush() {
    if (!transport_.send_all() || !transport_.channel().recall()) return;
    if (!transport_.is_reading()) set_timeout();
    transport_.watch(EPOLLIN);
    transport_.channel().has_buffered_input() ? on_readable() : feed();
  }
  void on_deadline() { transport_.close(); }
  bool is_trusted() const { return stream_->is_trusted(); }

 private:
  // The connection of an authenticated peer keeps an empty input buffer of up to this capacity,
  // because growing the buffer for each batch would copy the data again. There are few peers, so
  // these buffers take little memory.
  static constexpr std::size_t kPeerBufferBytes = std::size_t{512} * 1024;

  // The timeout closes the connection of a vanished node. A live node reconnects when it needs to.
  void set_timeout() {
    transport_.set_read_timeout(is_trusted() ? limits_.idle_time : limits_.peer_time);
  }

  void feed() {
    const auto taken = stream_->take(input_);
    if (!taken.ok()) return transport_.close();
    // Only input from an authenticated node restarts the timeout.
    if (is_trusted() && taken.value() > 0) set_timeout();
    if (input_.erase(0, taken.value()).empty())
      empty(input_, is_trusted() ? kPeerBufferBytes : kIdleBufferBytes);
    share_.give_back();
    if (!share_.grow_to(input_.size())) transport_.close();
  }

  Reactor& loop_;
  const HttpLimits& limits_;
  Transport& transport_;
  const std::shared_ptr<ByteStream> stream_;
  std::string input_;
  Budget::Share share_;
  LoopTime next_receipt_ = loop_.now() + ByteStream::kReceiptInterval;
};

}  // namespace vesper::net
