// All that the event loop and an I/O thread say to each other. The event loop sends orders, and the
// I/O thread sends reports. Each message is about one connection, and owns its data.
//
// Two windows bound the messages of a connection, as TCP's windows do. The event loop sends output
// only while less than kSendWindow is unacknowledged, and the I/O thread reads only while less than
// kReadWindow is unacknowledged. The last message may reach beyond its window, by one piece of
// output or one read. Those are about 16 KiB, and longer only while the thread's queues are short.
#pragma once

#include <variant>

#include "net/io/mailbox.h"
#include "net/tls/channel.h"

namespace vesper::net::io {

inline constexpr std::size_t kSendWindow = std::size_t{16} * 1024;
inline constexpr std::size_t kReadWindow = std::size_t{4} * 1024;

// What a message with these bytes takes of a window, including the message's own memory.
inline std::size_t weight_of(std::string_view bytes) {
  constexpr std::size_t kMessageBytes = 128;
  return kMessageBytes + bytes.size();
}

// Counts the connections that one I/O thread has been given, from 1.
enum class SocketId : std::uint64_t {};

// --- Orders ---

// The first order. The thread shares its time fairly between the values of `client`.
struct Adopt {
  Channel channel;
  std::uint64_t client = 0;
};
struct Send {
  std::string bytes;
  bool is_awaited = false;  // its acknowledgement must wake the event loop
};
// Acknowledges input.
struct Consumed {
  std::size_t weight = 0;
};
// Asks for Returned, as soon as the socket has accepted all output.
struct Recall {};
// The last order, also after Returned or Broken.
struct Close {
  bool drops_output = false;
};

struct Order {
  Order(SocketId about, auto what) : socket(about), body(std::move(what)) {}

  SocketId socket;
  std::variant<Adopt, Send, Consumed, Recall, Close> body;
};

// --- Reports ---

// The TLS handshake has succeeded.
struct Established {
  std::shared_ptr<const TlsPeer> peer;
};
// Whether the socket has input that waits for its turn on the I/O thread.
struct Queued {
  bool is_queued = false;
};
struct Received {
  std::string bytes;
};
// The client has shut down its sending side, but the socket may still have unread input.
struct HungUp {};
// No further Received follows.
struct InputEnded {};
// The result of an attempt to send.
struct Sent {
  std::size_t weight = 0;    // of the Send that this report acknowledges, if any
  std::size_t accepted = 0;  // bytes that the socket has taken
  std::size_t held = 0;      // the memory of output that the socket has refused
};
// Follows Recall, or a failed TLS handshake.
struct Returned {
  Channel channel;
};
// The connection has failed, and its socket is closed.
struct Broken {};
// Acknowledges Close.
struct Closed {};

struct Report {
  Report(SocketId about, auto what) : socket(about), body(std::move(what)) {}

  SocketId socket;
  std::variant<Established, Queued, Received, HungUp, InputEnded, Sent, Returned, Broken, Closed>
      body;
};

// The only state that the two threads share.
struct Mailboxes {
  Mailbox<Order> orders;
  Mailbox<Report> reports;
};

}  // namespace vesper::net::io
