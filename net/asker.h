// What the runtime (net/runtime.h) needs of the code that passes requests to it.
#pragma once

#include <cstddef>

#include "core/node/requests.h"

namespace vesper::net {

// Receives the node's answers, on the loop's thread.
class Asker {
 public:
  virtual ~Asker() = default;
  // Once for each request, at the end of a round.
  virtual void answered(RequestId id, const node::Answer& answer) = 0;
  // After the answers of a turn. Unlike `answered`, it may ask the node.
  virtual void after_turn() {}
  // The node has ended; waiting requests get no answer.
  virtual void ended() = 0;
  virtual std::size_t waiting() const = 0;
};

}  // namespace vesper::net
