// Sends frames to one peer over one long-lived connection. The connection begins as HTTP on the
// peer's port, with proofs in both directions (net/peers/handshake.h). Then it has only frames,
// which net/peers/stream.h reads; the peer sends back only receipts, which show that its process
// gets them: TCP's acknowledgements may come from a proxy. Never blocks: frames for a slow or dead
// peer wait in a limited buffer. When it is full, all of them are dropped (a new frame is worth
// more than old ones, and Raft retries). PeerLanes owns it and calls it on the loop's thread.
#pragma once

#include <sys/socket.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/limits.h"
#include "net/address/ip_list.h"
#include "net/logger.h"
#include "net/loop/event_loop.h"
#include "net/peers/handshake.h"
#include "net/peers/known_host.h"
#include "net/tls/channel.h"

namespace vesper::net {

// The size of a link's buffer. The longest frame above kLongFrameBytes does not count, so every
// frame fits, and leaves room for a window of entries before it.
inline constexpr std::size_t kPeerWaitingBytes = 8 * 1024 * 1024;
inline constexpr std::size_t kLongFrameBytes = kPeerWaitingBytes / 2;

class PeerLink : public EventLoop::Source {
 public:
  // A peer that cannot be accepted, or refuses this node, is logged. All that is passed by
  // reference must outlive the link. It tries the addresses in turn.
  PeerLink(const OwnIdentity& own, NodeId to, std::vector<NodeAddress> addresses, EventLoop& loop,
           Logger& logger);
  PeerLink(const PeerLink&) = delete;
  PeerLink& operator=(const PeerLink&) = delete;

  // Copies the frame. It is sent after earlier frames, at the end of the round.
  void send(ByteView frame);
  // The connection ends if it leads to none of these. Requires: there is one.
  void set_addresses(std::vector<NodeAddress> addresses);
  // Each connection passes it on before its next frames (address_formats.h).
  void set_record(SharedBytes record);
  // The process at this address has proved itself.
  using OnAnswer = std::function<void(const NodeAddress&, node::ProcessId)>;
  void on_answer(OnAnswer then) { on_answer_ = std::move(then); }
  // Another link watches this peer and logs its problems. This one waits `patience` times as long
  // for a connection, and for acknowledgements and receipts.
  void make_secondary(const PeerLink& primary, int patience) {
    hosts_ = primary.hosts_;
    patience_ = patience;
  }
  // If both links are about to send a little, and nothing is in flight on this one, it sends the
  // other's frames ahead of its own. They wait for nothing, and the peer is woken once.
  void take_along(PeerLink& other);
  // Gives up its connection, or the attempt at one.
  void start_over();
  void end_round();
  LoopTime next_deadline() const { return std::min(deadline_, receipt_due_); }
  // Sends what it can without blocking, then closes the connection.
  void close();
  bool is_open() const { return state_ == State::kOpen; }
  // How often it has dropped frames.
  std::uint64_t failures() const { return failures_; }
  // How often an attempt to connect, or the wait for a receipt, has timed out.
  std::uint64_t misses() const { return misses_; }

 private:
  enum class State : std::uint8_t {
    kIdle,       // no connection, and none is needed
    kLookingUp,  // resolves the host's name
    kConnecting,
    kGreeting,  // has requested the upgrade
    kOpen,
    kPausing,  // after a failure
    kClosed,
  };

  void on_ready(std::uint32_t events) override;
  void begin();
  const NodeAddress& dialled() const { return dialled_; }
  KnownHost& host() { return (*hosts_)[dialled_.line]; }
  void await_lookup();
  void connect();
  void on_receipt_late();
  void greet();
  bool send_greeting();
  void read_greeting();
  void seal_all(std::vector<std::byte>& pieces);
  void flush();
  void fail();
  // Also logs the reason, but not too often.
  void fail(std::string_view why);
  void drop_connection();

  const OwnIdentity& own_;
  const NodeId to_;
  std::vector<NodeAddress> addresses_;
  NodeAddress dialled_;
  OnAnswer on_answer_;
  SharedBytes record_;
  bool is_record_due_ = false;
  std::size_t next_ = 0;    // of all these addresses, for the next attempt
  std::size_t rounds_ = 0;  // through them; each takes a host's next IP address
  EventLoop& loop_;
  Logger& logger_;
  LoopTime log_again_at_;
  State state_ = State::kIdle;
  std::shared_ptr<KnownHosts> hosts_ = std::make_shared<KnownHosts>();
  LoopTime lookup_due_;
  LoopTime receipt_due_ = kNever;
  bool has_asked_for_receipt_ = false;
  Channel channel_;
  std::uint32_t watched_ = 0;
  LoopTime deadline_ = kNever;  // in State::kOpen: when the waiting frames are due
  std::chrono::milliseconds backoff_;
  PeerCall call_;                   // of the last attempt
  std::size_t greeted_ = 0;         // bytes of its request that are sent
  std::string greeting_;            // the reply
  std::optional<FrameSeal> seal_;   // in State::kOpen
  std::vector<std::byte> waiting_;  // whole pieces, not sealed yet
  std::size_t last_piece_ = 0;      // its place in waiting_
  std::size_t long_frame_ = 0;      // bytes of waiting_ that do not count
  std::vector<std::byte> sending_;  // whole pieces, of which `sent_` bytes are sent
  std::size_t sent_ = 0;
  std::uint64_t failures_ = 0;
  std::uint64_t misses_ = 0;
  int patience_ = 1;
};

}  // namespace vesper::net
