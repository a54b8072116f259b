// Runs the watchers of a simulated client on one stream, and joins fragmented responses. When the
// stream ends, WatchStream opens a new one, on which each watcher continues after the last revision
// that it has received.
#pragma once

#include "sim/clients/client.h"

namespace vesper::sim {

class WatchStream {
 public:
  // A WatchStream must live until its client crashes, because the client holds callbacks into it.
  // `tap` is called with each reply, after the WatchStream has handled that reply.
  using Tap = std::function<void(const service::Reply&)>;
  WatchStream(Client& client, bool needs_leader, Tap tap = {})
      : client_(client), needs_leader_(needs_leader), tap_(std::move(tap)) {
    open();
  }

  using OnEvents = std::function<void(const std::vector<kv::Event>&)>;
  // Adds a watcher, and returns its number for remove() and has(). The watcher lasts until it is
  // removed, the member refuses or ends it (for example after a compaction), or the stream fails
  // with kResourceExhausted.
  std::uint64_t add(const service::CreateWatch& wanted, OnEvents on_events = {});
  void remove(std::uint64_t number);
  bool has(std::uint64_t number) const { return watchers_.contains(number); }
  // The call id of the current watch stream.
  std::uint64_t call() const { return call_; }

 private:
  struct Watcher {
    service::CreateWatch wanted;  // `wanted.from` advances to the revision at which to resume
    OnEvents on_events;
    kv::Revision delivered = 0;  // the program has got all events up to this revision
    std::vector<kv::Event> fragments;
  };

  void open();
  void create(std::uint64_t number);
  void on_reply(const service::Reply& reply);
  void on_created(const service::Reply& reply);
  void on_events(Watcher& watcher, const service::WatchEvents& news, kv::Revision revision);

  Client& client_;
  const bool needs_leader_;
  const Tap tap_;
  std::uint64_t call_ = 0;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Watcher> watchers_;
  std::deque<std::uint64_t> unconfirmed_;
  std::map<node::WatchId, std::uint64_t> confirmed_;
};

}  // namespace vesper::sim
