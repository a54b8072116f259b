#include "sim/property/node_faults.h"

#include <fmt/format.h>

namespace vesper::property {

// An upper bound for the time that a graceful stop takes.
constexpr Duration kStopTime = Duration::seconds(1);
constexpr Duration kCompactInterval = Duration::milliseconds(50);
constexpr Duration kWatchLag = Duration::seconds(2);

void NodeFaults::add(const Fault& fault) {
  after(to_duration(fault.at), [this, fault] { begin(fault); });
}

void NodeFaults::after(Duration delay, std::function<void()> step) {
  planned_.emplace(world_.now() + delay, std::move(step));
  world_.after(delay, [] {});  // ensures an event at that time, after which run_due() is called
}

void NodeFaults::run_due() {
  last_leader_ = world_.leader().value_or(last_leader_);
  while (!planned_.empty() && planned_.begin()->first <= world_.now())
    planned_.extract(planned_.begin()).mapped()();
}

void NodeFaults::begin(const Fault& fault) {
  const Time length = timing_.length_of(fault.length);
  if (fault.kind == Fault::kCompact) {
    ++history_.faults;
    compacts_until_ = std::max(compacts_until_, world_.now() + to_duration(length));
    return compact_until(world_.now() + to_duration(length));
  }
  const NodeId chosen =
      fault.node < 0 ? last_leader_ : NodeId(static_cast<std::uint32_t>(fault.node) % nodes_);
  for (NodeId node; node.value() < nodes_; node = node.next()) {
    if (node != chosen && fault.node != Fault::kAll) continue;
    const char* const effect = strike(fault.kind, node, to_duration(length));
    if (effect == nullptr) continue;
    ++history_.faults;
    history_.add(world_.now(), fmt::format("n{}", node.value()),
                 fmt::format("{} {} ms", effect, length.count()));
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
    case Fault::kCompact:
      break;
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

std::optional<sim::FaultChoice> NodeFaults::fault_for(const sim::Target& target) {
  if (target.method != "WatchEvents" || world_.now() >= compacts_until_) return std::nullopt;
  if (batches_[target.client]++ % 2 != 0) return std::nullopt;
  history_.add(world_.now(), target.client, "its watch loses its connection");
  return {{sim::CallFault::Kind::kSilence, std::min(compacts_until_ - world_.now(), kWatchLag)}};
}

void NodeFaults::compact_until(Instant end) {
  if (world_.now() < end) after(kCompactInterval, [this, end] { compact_until(end); });
  const Revision newest = injector_.revision();
  if (newest <= std::max<Revision>(model_.now().compacted, 1) ||
      std::exchange(is_compacting_, true))
    return;
  history_.add(world_.now(), "compactor", fmt::format("compact before revision {}", newest));
  injector_.compact_beyond(newest - 1, [this] { is_compacting_ = false; });
}

}  // namespace vesper::property
