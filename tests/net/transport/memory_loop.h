// Sockets in memory, which move a random number of bytes at a time, and a level-triggered event
// loop for them that runs one round when the test says so.
#pragma once

#include <list>

#include "net/tls/channel.h"
#include "tests/net/transport/trial.h"

namespace vesper::transport_test {

// One direction of a connection.
struct Pipe {
  std::string bytes;
  bool has_writer = true;
  bool has_reader = true;
};

class MemorySocket final : public net::Socket {
 public:
  MemorySocket(Trial& trial, Pipe& in, Pipe& out)
      : Socket(net::FileDescriptor()), trial_(trial), in_(in), out_(out) {}
  ~MemorySocket() override { in_.has_reader = out_.has_writer = false; }

  std::optional<std::size_t> receive(char* to, std::size_t most, int flags) override {
    if (in_.bytes.empty() && !in_.has_writer) return std::nullopt;
    const std::size_t size = part_of(std::min(most, in_.bytes.size()));
    if (flags != MSG_TRUNC) in_.bytes.copy(to, size);
    if (flags != MSG_PEEK) in_.bytes.erase(0, size);
    return size;
  }
  std::optional<std::size_t> send(const Pieces& pieces) override {
    if (!out_.has_reader) return std::nullopt;
    const std::size_t before = out_.bytes.size();
    const std::size_t end = before + part_of(trial_.socket_bytes - before);
    for (const std::string_view piece : pieces)
      out_.bytes += piece.substr(0, end - out_.bytes.size());
    return out_.bytes.size() - before;
  }
  void shut_down(int direction) override { (direction == SHUT_WR ? out_ : in_).has_writer = false; }

 private:
  std::size_t part_of(std::size_t size) {
    if (size == 0 || trial_.one_in(2)) return size;
    return std::min<std::size_t>(size, 1 + trial_.random.below(trial_.one_in(2) ? size : 12));
  }

  Trial& trial_;
  Pipe& in_;
  Pipe& out_;
};

class MemoryLoop final : public net::Reactor {
 public:
  struct Wire {
    Pipe to_server;
    Pipe to_client;
    Source* source = nullptr;
    std::uint32_t watched = 0;
  };
  explicit MemoryLoop(const Trial& trial) : trial_(trial), now_(trial.clock) {}

  // The next watch() is for its server's end.
  Wire& new_wire() {
    now_ = trial_.clock;
    wires_.remove_if(
        [](const Wire& old) { return !old.to_server.has_reader && !old.to_client.has_reader; });
    return wires_.emplace_back();
  }
  LoopTime next_round() const {
    LoopTime next = net::kNever;
    for (const User* user : users_) next = std::min(next, user->next_deadline());
    for (const Wire& wire : wires_) {
      if (events_of(wire) != 0) return trial_.clock;
    }
    return next;
  }
  // Time may pass between these two, as it does on a busy machine.
  void begin_round() { now_ = trial_.clock; }
  void finish_round() {
    for (const Wire& wire : wires_) {
      if (const std::uint32_t events = events_of(wire)) wire.source->on_ready(events);
    }
    for (User* user : users_) user->end_round();
  }

  void add(User& user) override { users_.push_back(&user); }
  Status watch(int /*descriptor*/, std::uint32_t events, Source& source) override {
    wires_.back().source = &source;
    wires_.back().watched = events;
    return {};
  }
  void change(int /*descriptor*/, std::uint32_t events, Source& source) override {
    for (Wire& wire : wires_) {
      if (wire.source == &source) wire.watched = events;
    }
  }
  LoopTime now() const override { return now_; }
  LoopTime read_clock() const override { return trial_.clock; }

 private:
  std::uint32_t events_of(const Wire& wire) const {
    if (!wire.to_server.has_reader) return 0;
    if (!wire.to_client.has_reader && !wire.to_client.bytes.empty()) return EPOLLERR;
    std::uint32_t events = wire.to_server.has_writer ? 0 : EPOLLIN | EPOLLRDHUP;
    if (!wire.to_server.bytes.empty()) events |= EPOLLIN;
    if (wire.to_client.bytes.size() < trial_.socket_bytes) events |= EPOLLOUT;
    return events & wire.watched;
  }

  const Trial& trial_;
  LoopTime now_;
  std::vector<User*> users_;
  std::list<Wire> wires_;
};

}  // namespace vesper::transport_test
