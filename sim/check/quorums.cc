#include "sim/check/quorums.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/raft/quorum.h"

namespace vesper::sim {

// --- What happens ---

void QuorumChecker::on_start(Instant /*at*/, NodeId node, std::uint64_t /*life*/) {
  is_known_ = false;
  const Directory* const own = lineages_.directory_of(node);
  if (own == nullptr) return;
  for (NodeId peer; peer.value() < machines_.size(); peer = peer.next()) {
    const Directory* const other = lineages_.directory_of(peer);
    if (other == nullptr || !machine(peer).configuration || !own->has_applied) continue;
    if (other->has_applied && other->lineage > own->lineage)
      return marks_.hit("member of an old lineage returned");
  }
}

void QuorumChecker::on_crash(Instant /*at*/, NodeId node) {
  is_known_ = false;
  machine(node) = {.had_disk_fault = machine(node).had_disk_fault};
}

void QuorumChecker::on_stopped(Instant at, NodeId node, const Error& reason) {
  is_known_ = false;
  if (!has_begun_) return on_crash(at, node);
  machine(node).stop = reason;
}

void QuorumChecker::on_fault(Instant /*at*/, const Fault& fault) {
  is_known_ = false;
  if (const auto* filled = std::get_if<DiskFilled>(&fault))
    machine(filled->node).had_disk_fault = true;
  const auto* process = std::get_if<ProcessFault>(&fault);
  if (process == nullptr) return;
  using Kind = ProcessFault::Kind;
  if (process->kind == Kind::kPaused || process->kind == Kind::kResumed)
    machine(process->node).is_paused = process->kind == Kind::kPaused;
  if (process->kind == Kind::kRestored) machine(process->node).had_disk_fault = false;
  if (process->kind == Kind::kRestored || process->kind == Kind::kForced) has_begun_ = true;
}

void QuorumChecker::on_configuration(Instant /*at*/, const node::NodeView& view, Index /*index*/,
                                     const raft::Configuration& configuration) {
  is_known_ = false;
  machine(view.id).configuration = configuration;
  see(view);
  const Directory* const own = lineages_.find(view.id, view.cluster, view.incarnation);
  for (NodeId node; own != nullptr && node < configuration.next_id(); node = node.next()) {
    if (configuration.find(node) == nullptr) removals_.emplace(node, own);
  }
}

void QuorumChecker::see(const node::NodeView& view) {
  Machine& own = machine(view.id);
  own.leads = view.role == node::Role::kLeader ? std::optional(view.term) : std::nullopt;
  const Directory* const directory = lineages_.directory_of(view.id);
  const bool has_applied = directory != nullptr && directory->has_applied;
  if (own.is_in_doubt == view.doubt.has_value() && own.has_applied == has_applied) return;
  own.is_in_doubt = view.doubt.has_value();
  own.has_applied = has_applied;
  is_known_ = false;
}

void QuorumChecker::on_frame(Instant /*at*/, const FrameStep& step) {
  if (step.kind != FrameStep::Kind::kArrived) return;
  const Directory* const own = lineages_.directory_of(step.to);
  if (own == nullptr || own->restore == 0 || exposed_.contains(own)) return;
  const Result<node::Frame> frame = node::decode_frame(SharedBytes::copy_of(step.bytes));
  if (!frame.ok() || frame.value().cluster != own->cluster) return;
  const Directory* const sender =
      lineages_.find(step.from, own->cluster, frame.value().incarnation);
  if (sender == nullptr || (sender->restore == own->restore && !exposed_.contains(sender))) return;
  // It knows that this directory is not the one that it has worked with.
  const auto known = sender->partners.find(own->node);
  if (known != sender->partners.end() && known->second != own) return;
  exposed_.insert(own);
  is_known_ = false;
}

// --- Quorums ---

// In the configuration of each of them.
bool QuorumChecker::is_majority(const Quorum& nodes) const {
  for (const NodeId node : nodes) {
    for (const auto is_voter : {raft::is_old_voter, raft::is_new_voter}) {
      std::size_t voters = 0;
      std::size_t present = 0;
      for (const raft::Member& member : machines_[node.value()].configuration->members()) {
        if (!is_voter(member.standing)) continue;
        ++voters;
        if (raft::has(nodes, member.id)) ++present;
      }
      if (present < raft::majority_of(voters)) return false;
    }
  }
  return true;
}

// Greedy, so it may miss a quorum if only some links are cut.
void QuorumChecker::add_quorum(const std::vector<NodeId>& group,
                               const AreConnected& are_connected) {
  for (const NodeId first : group) {
    Quorum nodes{first};
    for (const NodeId next : group) {
      const auto reaches = [&](NodeId taken) { return are_connected(taken, next); };
      if (next != first && std::ranges::all_of(nodes, reaches)) nodes.push_back(next);
    }
    if (!is_majority(nodes)) continue;
    std::ranges::sort(nodes);
    if (std::ranges::find(quorums_, nodes) == quorums_.end()) quorums_.push_back(std::move(nodes));
    return;
  }
}

void QuorumChecker::find_quorums(const AreConnected& are_connected) {
  std::map<LineageChecker::LineageId, std::vector<NodeId>> by_lineage;
  std::map<std::pair<ClusterId, std::uint32_t>, std::vector<NodeId>> by_restore;
  for (NodeId node; node.value() < machines_.size(); node = node.next()) {
    const Machine& each = machine(node);
    const Directory* const own = lineages_.directory_of(node);
    if (own == nullptr || !each.configuration || each.is_paused || each.is_in_doubt) continue;
    if (own->has_applied) by_lineage[*own->lineage].push_back(node);
    if (!exposed_.contains(own)) by_restore[{own->cluster, own->restore}].push_back(node);
  }
  quorums_.clear();
  for (const auto& [lineage, group] : by_lineage) add_quorum(group, are_connected);
  for (const auto& [restore, group] : by_restore) add_quorum(group, are_connected);
}

std::optional<NodeId> QuorumChecker::leader_of(const Quorum& quorum) const {
  const ClusterId cluster = lineages_.directory_of(quorum.front())->cluster;
  std::optional<NodeId> found;
  std::pair<bool, Term> best;
  for (NodeId node; node.value() < machines_.size(); node = node.next()) {
    const Machine& each = machines_[node.value()];
    if (!each.leads || each.is_paused || lineages_.directory_of(node)->cluster != cluster) continue;
    const std::pair rank(raft::has(quorum, node), *each.leads);
    if (rank <= best) continue;
    best = rank;
    found = node;
  }
  return found;
}

// --- Stops ---

void QuorumChecker::observe(Instant at, const AreConnected& are_connected) {
  if (std::exchange(is_known_, true)) return;
  violations_.set_now(at);
  find_quorums(are_connected);
  for (NodeId node; node.value() < machines_.size(); node = node.next()) {
    if (!machine(node).stop) continue;
    judge_stop(node, *machine(node).stop);
    machine(node) = {.had_disk_fault = machine(node).had_disk_fault};
    find_quorums(are_connected);
  }
}

bool QuorumChecker::is_explained(const Directory& directory, const Error& reason) const {
  if (reason.code != ErrorCode::kRemoved) {
    const bool is_of_disk = reason.code == ErrorCode::kIo || reason.code == ErrorCode::kNoSpace ||
                            reason.code == ErrorCode::kCorruption;
    return is_of_disk && machines_[directory.node.value()].had_disk_fault;
  }
  const auto [first, last] = removals_.equal_range(directory.node);
  return std::any_of(first, last, [&](const auto& each) {
    const Directory& witness = *each.second;
    return witness.cluster == directory.cluster &&
           (!directory.has_applied || witness.lineage == directory.lineage);
  });
}

void QuorumChecker::judge_stop(NodeId node, const Error& reason) {
  const Directory* const own = lineages_.directory_of(node);
  if (own == nullptr || is_explained(*own, reason)) return;
  if (!machine(node).configuration) {
    if (machine(node).had_disk_fault) return;
    return violations_.report(
        "explained-stop",
        name_of(node) + " does not start, and its disk had no fault: " + reason.message,
        {.nodes = {node}});
  }
  const auto quorum =
      std::ranges::find_if(quorums_, [&](const Quorum& each) { return raft::has(each, node); });
  if (quorum != quorums_.end()) {
    violations_.report("quorum-stops",
                       fmt::format("{} stops, although it is one of {} connected members that are "
                                   "a quorum: {}",
                                   name_of(node), quorum->size(), reason.message),
                       {.nodes = {node}});
  } else if (own->restore > 0 && !own->lineage && !lineages_.is_restored_again(own->cluster)) {
    violations_.report(
        "quorum-stops",
        fmt::format("{} was restored, and stops instead of waiting for the others: {}",
                    name_of(node), reason.message),
        {.nodes = {node}});
  } else {
    marks_.hit("stale member stopped");
  }
}

}  // namespace vesper::sim
