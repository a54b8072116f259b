// The two ways in which the requests of clients reach a node. The world calls both interfaces.
#pragma once

#include "core/base/time.h"
#include "core/node/api/requests.h"
#include "sim/world/event_queue.h"

namespace vesper::sim {

// The part of a member's process that stands between its clients and its node. The world drives it
// together with the node; sim/service/server.h implements it.
class Frontend {
 public:
  virtual ~Frontend() = default;
  // The node has read its disk.
  virtual void on_start() = 0;
  // To World::submit, from within a turn.
  virtual void on_answer(RequestId id, const node::Answer& answer) = 0;
  virtual void after_turn() = 0;
  // By the node's clock.
  virtual Instant next_deadline() const = 0;
  virtual void on_resume() = 0;
  // Like SIGTERM. It calls World::exit when it is ready.
  virtual void on_terminate() = 0;
  // The node has stopped itself.
  virtual void on_stop() = 0;
  virtual void on_crash() = 0;
};

// Clients that ask the nodes without a frontend; sim/clients/crowd.h implements it.
class DirectClients {
 public:
  virtual ~DirectClients() = default;
  // The world has started its nodes.
  virtual void on_start() = 0;
  // One that they gave to World::schedule.
  virtual void on_event(const Event& event) = 0;
  // To World::hand_request, from within a turn.
  virtual void on_answer(RequestId id, const node::Answer& answer) = 0;
  // The node's process is gone, so its connections close.
  virtual void on_disconnect(NodeId node) = 0;
};

}  // namespace vesper::sim
