#include "sim/check/liveness/ledger.h"

#include "sim/world/world.h"

namespace vesper::sim {

namespace {

// Whether the fault can change which frames pass between nodes.
bool changes_links(const Fault& fault) {
  if (const auto* network = std::get_if<NetworkFault>(&fault)) {
    return network->kind != NetworkFault::Kind::kReleased;
  }
  const auto* link = std::get_if<LinkFault>(&fault);
  if (link == nullptr) return std::holds_alternative<Partition>(fault);
  return link->kind != LinkFault::Kind::kReplayed && link->kind != LinkFault::Kind::kStray;
}

}  // namespace

void FaultLedger::on_start(Instant at, NodeId node, std::uint64_t) {
  Node& of = nodes_[node.value()];
  of.changed_at = at;
  of.stop.reset();
  of.error.reset();
  of.was_full = of.full.has_value();
}

void FaultLedger::on_stopped(Instant at, NodeId node, const Error& reason) {
  nodes_[node.value()].stop = Stop{at, reason};
}

bool FaultLedger::explains_stop(const World& world, NodeId node) const {
  const Node& of = nodes_[node.value()];
  switch (of.stop->reason.code) {
    case ErrorCode::kRemoved:
    case ErrorCode::kUnavailable:  // removed before it joined
      return true;
    case ErrorCode::kIo:
    case ErrorCode::kVanished:
      return of.error.has_value();
    case ErrorCode::kCorruption:
      return of.damaged.has_value();
    case ErrorCode::kDiverged:
      return is_any_altered_;
    case ErrorCode::kMismatch:  // no member has its directory
      return of.wiped || (!world.had_disaster() && world.members().find(node) == nullptr);
    case ErrorCode::kNoSpace:  // a forced cluster needs room for a snapshot beside the whole log
      return of.was_full || (world.had_disaster() && world.disk(node).size());
    case ErrorCode::kLimit:
      return world.config().memory_swing > 0;
    default:
      return false;
  }
}

void FaultLedger::on_altered(Instant at, NodeId node) {
  is_any_altered_ = true;
  nodes_[node.value()].damaged = at;  // its log shares the changed bytes
}

void FaultLedger::on_fault(Instant at, const Fault& fault) {
  if (changes_links(fault)) links_changed_at_ = at;
  if (const auto* process = std::get_if<ProcessFault>(&fault)) {
    const bool is_held = process->kind == ProcessFault::Kind::kPaused ||
                         process->kind == ProcessFault::Kind::kResumed;
    if (process->kind == ProcessFault::Kind::kRestored) nodes_[process->node.value()] = {at};
    if (is_held) nodes_[process->node.value()].changed_at = at;
  } else if (const auto* filled = std::get_if<DiskFilled>(&fault)) {
    nodes_[filled->node.value()].full = at;
    nodes_[filled->node.value()].was_full = true;
  } else if (const auto* disk = std::get_if<DiskFault>(&fault)) {
    Node& of = nodes_[disk->node.value()];
    if (disk->kind == DiskFault::Kind::kHasRoom) of.full.reset();
    if (disk->kind == DiskFault::Kind::kStalled && !of.stalled) of.stalled = at;
    if (disk->kind == DiskFault::Kind::kMended) of.stalled.reset();
  }
}

}  // namespace vesper::sim
