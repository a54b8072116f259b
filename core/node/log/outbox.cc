#include "core/node/log/outbox.h"

#include <algorithm>

namespace vesper::node {

bool Outbox::is_open(NodeId to) const {
  return std::find(open_.begin(), open_.end(), to) != open_.end();
}

void Outbox::send(NodeId to, ByteView frame) {
  if (!is_open(to)) open_.push_back(to);
  if (const auto earlier = batches_.extract(to)) release(to, earlier.mapped());
  network_.send(to, frame);
}

void Outbox::send_by(Instant deadline, NodeId to, ByteView frame) {
  if (is_open(to)) return send(to, frame);
  Batch& batch = batches_[to];
  if (batch.bytes.size() + frame.size() > kBatchBytes) return send(to, frame);
  batch.deadline = std::min(batch.deadline, deadline);
  ByteWriter(batch.bytes).bytes(frame);
  batch.sizes.push_back(frame.size());
}

void Outbox::release(NodeId to, const Batch& batch) {
  ByteView rest = batch.bytes;
  for (const std::size_t size : batch.sizes) {
    network_.send(to, rest.first(size));
    rest = rest.subspan(size);
  }
}

void Outbox::end_turn(Instant now) {
  open_.clear();
  for (auto at = batches_.begin(); at != batches_.end();) {
    const bool is_due = at->second.deadline <= now;
    if (is_due) release(at->first, at->second);
    at = is_due ? batches_.erase(at) : std::next(at);
  }
}

Instant Outbox::next_deadline() const {
  Instant deadline = Instant::never();
  for (const auto& [to, batch] : batches_) deadline = std::min(deadline, batch.deadline);
  return deadline;
}

void Outbox::verify() const {
  for (const auto& [to, batch] : batches_) {
    std::size_t bytes = 0;
    for (const std::size_t size : batch.sizes) bytes += size;
    VESPER_CHECK(batch.bytes.size() == bytes && bytes <= kBatchBytes);
    VESPER_CHECK(!is_open(to) && batch.deadline != Instant::never());
  }
}

}  // namespace vesper::node
