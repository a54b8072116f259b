// Sends all frames of a node, in order for each peer. A frame may be delayed, to be batched with
// later frames (pacing.h). Once any frame is sent to a peer, all other frames for that peer are
// sent in the same turn, so that they share one socket write. Context owns the outbox.
#pragma once

#include <map>

#include "core/node/api/environment.h"

namespace vesper::node {

class Outbox {
 public:
  // At most this many bytes wait for one peer, because a larger batch gains nothing.
  static constexpr std::size_t kBatchBytes = std::size_t{128} * 1024;

  explicit Outbox(Network& network) : network_(network) {}

  void send(NodeId to, ByteView frame);
  void send_by(Instant deadline, NodeId to, ByteView frame);
  void end_turn(Instant now);
  Instant next_deadline() const;
  void verify() const;

 private:
  struct Batch {
    Instant deadline = Instant::never();
    std::vector<std::byte> bytes;
    std::vector<std::size_t> sizes;  // the size of each frame in `bytes`
  };
  bool is_open(NodeId to) const;
  void release(NodeId to, const Batch& batch);

  Network& network_;
  std::map<NodeId, Batch> batches_;
  std::vector<NodeId> open_;  // peers that got a frame in this turn; they have no batch
};

}  // namespace vesper::node
