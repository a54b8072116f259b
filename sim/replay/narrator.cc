#include "sim/replay/narrator.h"

#include "core/base/limits.h"

namespace vesper::sim {

void Narrator::set_clock(Instant reading) {
  // Unsigned, because a recording may contain any readings.
  const auto nanoseconds = static_cast<std::uint64_t>(reading.nanoseconds());
  if (!first_reading_) first_reading_ = nanoseconds;
  now_ = Instant::from_nanoseconds(static_cast<std::int64_t>(nanoseconds - *first_reading_));
}

void Narrator::sent(NodeId to, ByteView frame) {
  if (to.value() >= limits::kNodeIds) return;
  tell<&WorldObserver::on_frame>(
      FrameStep{.number = ++frames_, .from = node_, .to = to, .bytes = frame});
}

void Narrator::received(const SharedBytes& frame) {
  if (observer_ == nullptr) return;
  const auto decoded = node::decode_frame(frame);
  if (!decoded.ok() || decoded.value().from.value() >= limits::kNodeIds) return;
  FrameStep step{
      .number = ++frames_, .from = decoded.value().from, .to = node_, .bytes = frame.view()};
  tell<&WorldObserver::on_frame>(step);
  step.kind = FrameStep::Kind::kArrived;
  tell<&WorldObserver::on_frame>(step);
}

void Narrator::asked(RequestId id, const node::Request& request) const {
  Operation operation{.id = OperationId(id.value()), .node = node_};
  if (node::is_any_of<node::Call, node::KeepAlive, node::Watch, node::Poll>(request)) {
    operation.kind = OperationKind::kCall;
    operation.call = &request;
  } else if (const auto* get = std::get_if<node::Get>(&request)) {
    operation.key = get->key;
  } else if (const auto* put = std::get_if<node::Put>(&request)) {
    operation.kind = OperationKind::kPut;
    operation.key = put->key;
    operation.value = put->value;
  } else {
    return;
  }
  tell<&WorldObserver::on_invoke>(operation);
}

void Narrator::completed(const storage::DiskDone& done) const {
  if (!done.status.ok() || done.batch.lane != storage::DiskLane::kLog) return;
  tell<&WorldObserver::on_log_durable>(node_, done.batch.ticket);
}

}  // namespace vesper::sim
