#include "sim/property/node_faults.h"

#include <fmt/core.h>

namespace vesper::property {

// A graceful stop takes less.
constexpr Duration kStopTime = Duration::seconds(1);

void NodeFaults::add(const Fault& fault) {
  after(to_duration(fault.at), [this, fault] { begin(fault); });
}

void NodeFaults::after(Duration delay, std::function<void()> step) {
  planned_.emplace(world_.now() + delay, std::move(step));
  world_.after(delay, [] {});  // so that there is an event at that time
}

void NodeFaults::run_due() {
  last_leader_ = world_.leader().value_or(last_leader_);
  while (!planned_.empty() && planned_.begin()->first <= world_.now())
    planned_.extract(planned_.begin()).mapped()();
}

void NodeFaults::begin(const Fault& fault) {
  const NodeId chosen =
      fault.node < 0 ? last_leader_ : NodeId(static_cast<std::uint32_t>(fault.node) % nodes_);
  for (NodeId node; node.value() < nodes_; node = node.next()) {
    if (node != chosen && fault.node != Fault::kAll) continue;
    const char* const effect = strike(fault.kind, node, to_duration(fault.length));
    if (effect == nullptr) continue;
    ++history_.faults;
    history_.add(world_.now(), fmt::format("n{}", node.value()),
                 fmt::format("{} {} ms", effect, fault.length.count()));
  }
}

const char* NodeFaults::strike(Fault::Kind kind, NodeId node, Duration length) {
  const auto halt = [&](Duration time) {
    if (!halted_.insert(node).second) return false;
    after(time, [this, node, kind] {
      kind == Fault::kPause ? world_.resume(node) : world_.restart(node);
      halted_.erase(node);
    });
    return true;
  };
  switch (kind) {
    case Fault::kCrash:
      if (!halt(length)) return nullptr;
      world_.crash(node);
      return "crashes, and is down for";
    case Fault::kStop:
      if (!halt(length + kStopTime)) return nullptr;
      world_.terminate(node, length);
      return "stops, and is down for";
    case Fault::kPause:
      if (!halt(length)) return nullptr;
      world_.pause(node);
      return "pauses for";
    case Fault::kIsolate:
      for (NodeId other; other.value() < nodes_; other = other.next()) {
        cut(node, other, length);
        cut(other, node, length);
      }
      return nodes_ == 1 ? nullptr : "is isolated for";
    case Fault::kCutLink:
      cut(node, NodeId(node.next().value() % nodes_), length);
      return nodes_ == 1 ? nullptr : "cannot send to the next node for";
    case Fault::kClockJump:
      world_.change_clock(node, {.jump = length});
      return "its clock jumps ahead by";
  }
  VESPER_UNREACHABLE();
}

void NodeFaults::cut(NodeId from, NodeId to, Duration length) {
  if (from == to) return;
  ++cuts_[{from, to}];
  world_.cut(from, to);
  after(length, [this, from, to] {
    if (--cuts_[{from, to}] == 0) world_.mend(from, to);
  });
}

}  // namespace vesper::property
