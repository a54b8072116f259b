// The interface through which checkers see what passes between the clients, the services and their
// nodes; sim/check/service implements it. The observer sees a reply when the service hands the
// reply to the transport, which is before the client gets it.
#pragma once

#include "sim/service/call.h"

namespace vesper::sim {

class ServiceObserver {
 public:
  virtual ~ServiceObserver() = default;

  // --- A member ---
  virtual void on_start(NodeId /*member*/) {}
  virtual void on_submit(NodeId /*member*/, RequestId /*id*/, const node::Request& /*request*/) {}
  virtual void on_answer(NodeId /*member*/, RequestId /*id*/, const node::Answer& /*answer*/) {}
  virtual void on_relay(NodeId /*member*/, const service::Authorization& /*proof*/) {}
  virtual void on_hash(NodeId /*member*/, std::string_view /*password*/,
                       std::string_view /*salt*/) {}
  virtual void on_fragmentation(NodeId /*member*/, std::uint64_t /*bytes*/) {}
  // Called before and after Service::run, which follows each turn of the node.
  virtual void before_run(NodeId /*member*/) {}
  virtual void after_run(NodeId /*member*/, Instant /*next_deadline*/) {}
  virtual void on_drain(NodeId /*member*/) {}
  // Comes before Service::stop.
  virtual void on_stop(NodeId /*member*/, bool /*is_graceful*/) {}

  // --- An attempt ---
  virtual void on_open(const Attempt& /*attempt*/) {}
  // An attempt opens at a member of which this observer hears nothing else, and may take effect.
  virtual void on_unseen_open(const Attempt& /*attempt*/) {}
  virtual void on_message(const Attempt& /*attempt*/, const service::Message& /*message*/) {}
  virtual void on_half_close(const Attempt& /*attempt*/) {}
  virtual void on_long_lived(const Attempt& /*attempt*/) {}
  // This many bytes of replies now wait for room in the client's flow-control window.
  virtual void on_unsent(const Attempt& /*attempt*/, std::size_t /*bytes*/) {}
  // The attempt now takes this many bytes of the memory budget for streams. Called before each
  // message.
  virtual void on_account(const Attempt& /*attempt*/, std::uint64_t /*bytes*/) {}
  virtual void on_reply(const Attempt& /*attempt*/, const service::Reply& /*reply*/) {}
  virtual void on_end(const Attempt& /*attempt*/, const service::Ending& /*ending*/) {}
  virtual void on_cancel(const Attempt& /*attempt*/) {}

  // --- A client library ---
  // The library repeats the call by itself, because the attempt has had this ending.
  virtual void on_retry(const Attempt& /*attempt*/, const service::Ending& /*ending*/) {}
  // The library passes a watcher's `events` to the program. Before this call, the watcher had
  // received all its events up to the revision `after`.
  virtual void on_watched(const kv::Interest& /*interest*/, kv::Revision /*after*/,
                          const std::vector<kv::Event>& /*events*/, std::uint64_t /*call*/,
                          node::WatchId /*watcher*/) {}
};

}  // namespace vesper::sim
