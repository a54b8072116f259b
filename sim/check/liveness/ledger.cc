#include "sim/check/liveness/ledger.h"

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
  Node& of = nodes_[node.value()];
  const bool is_explained = reason.code == ErrorCode::kRemoved ||
                            (reason.code == ErrorCode::kIo && of.error) ||
                            (reason.code == ErrorCode::kVanished && of.error) ||
                            (reason.code == ErrorCode::kCorruption && of.damaged) ||
                            (reason.code == ErrorCode::kNoSpace && of.was_full) ||
                            (reason.code == ErrorCode::kDiverged && is_any_altered_) ||
                            (reason.code == ErrorCode::kMismatch && of.wiped) ||
                            reason.code == ErrorCode::kUnavailable;  // removed before it joined
  of.stop = Stop{at, reason, is_explained};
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
