// The two interfaces through which the world connects clients to nodes. A Frontend serves clients
// within a member's process; DirectClients send their requests straight to the nodes.
#pragma once

#include "core/base/time.h"
#include "core/node/api/requests.h"
#include "sim/world/event_queue.h"

namespace vesper::sim {

// The part of a member's process between the clients and the node. The world drives the frontend
// together with the node. sim/service/server.h has the implementation.
class Frontend {
 public:
  virtual ~Frontend() = default;
  // The node has read its disk.
  virtual void on_start() = 0;
  // The answer to a request from World::submit. Called from within a turn.
  virtual void on_answer(RequestId id, const node::Answer& answer) = 0;
  virtual void after_turn() = 0;
  // When the frontend next needs a turn, by the node's clock.
  virtual Instant next_deadline() const = 0;
  virtual void on_resume() = 0;
  // Begins a graceful stop, like SIGTERM. The frontend calls World::exit when it has finished.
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
  // An event that the clients have passed to World::schedule is due.
  virtual void on_event(const Event& event) = 0;
  // The answer to a request from World::hand_request. Called from within a turn.
  virtual void on_answer(RequestId id, const node::Answer& answer) = 0;
  // The node's process is gone, so its connections close.
  virtual void on_disconnect(NodeId node) = 0;
};

}  // namespace vesper::sim
