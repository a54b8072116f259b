#include "sim/check/liveness/ledger.h"

#include <utility>

#include "sim/world/world.h"

namespace vesper::sim {

namespace {

// Whether the fault can change which frames pass between nodes.
bool changes_links(const Fault& fault) {
  if (const auto* network = std::get_if<NetworkFault>(&fault)) {
    return network->kind != NetworkFault::Kind::kReleased;
  }
  if (const auto* process = std::get_if<ProcessFault>(&fault)) {
    using enum ProcessFault::Kind;
    return process->kind == kUnplugged || process->kind == kPluggedIn;
  }
  const auto* link = std::get_if<LinkFault>(&fault);
  if (link == nullptr) return std::holds_alternative<Partition>(fault);
  return link->kind != LinkFault::Kind::kReplayed && link->kind != LinkFault::Kind::kStray;
}

// Whether the node has run on the data directory that the cluster has recorded for it. An earlier
// loss of its data then explains nothing.
bool has_recorded_directory(const World& world, NodeId node) {
  const raft::Member* const member = world.members().find(node);
  return !world.had_disaster() && member != nullptr && world.is_up(node) &&
         world.node(node).raft() != nullptr && member->incarnation == world.view(node).incarnation;
}

}  // namespace

void FaultLedger::on_start(Instant at, NodeId node, std::uint64_t life) {
  Node& of = nodes_[node.value()];
  // A process that only takes a new id keeps its directory, which a mount may already cover.
  if (std::exchange(of.life, life) != life) of.was_covered = false;
  of.changed_at = at;
  of.stop.reset();
  of.error.reset();
  of.was_full = of.full.has_value();
}

// The machine's faults go on under the new id, and the data of the former id is out of reach.
void FaultLedger::on_renamed(Instant at, NodeId former, NodeId node) {
  Node& before = nodes_[former.value()];
  Node& now = nodes_[node.value()];
  now.stalled = before.stalled;
  now.full = before.full;
  now.was_covered = before.was_covered;
  now.life = before.life;
  now.changed_at = at;
  before.wiped = before.wiped.value_or(at);
}

void FaultLedger::on_stopped(Instant at, NodeId node, const Error& reason) {
  Node& of = nodes_[node.value()];
  of.stop = Stop{at, reason, follows_fault(of, reason.code)};
}

void FaultLedger::on_node_event(Instant at, const node::NodeEvent& event) {
  std::optional<Instant>& until = nodes_[event.view.id.value()].led_until;
  if (until == Instant::never()) until = at;
  if (event.view.role == node::Role::kLeader) until = Instant::never();
}

bool FaultLedger::explains_stop(const World& world, NodeId node) const {
  const Node& of = nodes_[node.value()];
  const ErrorCode code = of.stop->reason.code;
  // The operator follows the node's advice in these cases (sim/world/world_operator.cc).
  if ((code == ErrorCode::kMismatch || code == ErrorCode::kRemoved) &&
      node.value() < world.config().all_nodes() &&
      (world.is_marked(node) || world.hides_member(node) || world.has_wrong_command(node) ||
       world.has_yielded_address(node)))
    return true;
  if (of.stop->follows_fault)
    return code != ErrorCode::kMismatch || !has_recorded_directory(world, node);
  const bool is_member = world.members().find(node) != nullptr;
  switch (code) {
    case ErrorCode::kLimit:
      return world.config().extra_memory(of.life) < world.config().memory_swing;
    case ErrorCode::kRemoved:
      // After a disaster, TimelineGroups knows the members of each timeline.
      return world.had_disaster() || (!is_member && node < world.members().next_id());
    case ErrorCode::kUnavailable:
      // An empty node may give up joining, or exit to look for its id. A member needs a
      // peer's answer to start only if it has lost its stored list of members.
      return !has_data(world.disk(node)) || !is_member || of.damaged.has_value();
    case ErrorCode::kMismatch:
      // A node with an empty data directory cannot rejoin after the cluster has removed its member.
      // After a disaster, only the command of a new member can be out of date.
      return !is_member && (!world.had_disaster() ||
                            (node.value() >= world.config().nodes && !has_data(world.disk(node))));
    default:
      return false;
  }
}

bool FaultLedger::follows_fault(const Node& of, ErrorCode reason) const {
  switch (reason) {
    case ErrorCode::kCovered:
      return of.was_covered;
    case ErrorCode::kIo:
    case ErrorCode::kVanished:
      return of.error.has_value();
    case ErrorCode::kCorruption:
      return of.damaged.has_value();
    case ErrorCode::kDiverged:
      return is_any_altered_;
    case ErrorCode::kMismatch:
      return of.wiped.has_value();
    case ErrorCode::kNoSpace:
      return of.was_full || of.was_forced;
    default:
      return false;
  }
}

void FaultLedger::on_altered(Instant at, NodeId node) {
  is_any_altered_ = true;
  // The node's log counts as damaged too, because it shares the altered bytes with the store.
  nodes_[node.value()].damaged = at;
}

void FaultLedger::on_fault(Instant at, const Fault& fault) {
  if (changes_links(fault)) links_changed_at_ = at;
  if (const auto* process = std::get_if<ProcessFault>(&fault)) {
    const bool is_held = process->kind == ProcessFault::Kind::kPaused ||
                         process->kind == ProcessFault::Kind::kResumed;
    if (process->kind == ProcessFault::Kind::kRestored) nodes_[process->node.value()] = {at};
    if (process->kind == ProcessFault::Kind::kDetached) on_wipe(at, process->node);
    if (process->kind == ProcessFault::Kind::kForced)
      nodes_[process->node.value()].was_forced = true;
    if (process->kind == ProcessFault::Kind::kMounted)
      nodes_[process->node.value()].was_covered = true;
    if (process->kind == ProcessFault::Kind::kReattached)
      nodes_[process->node.value()].was_covered = false;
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
