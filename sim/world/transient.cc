#include "sim/world/transient.h"

#include "core/raft/raft.h"
#include "core/storage/snapshot_format.h"
#include "sim/world/world.h"

namespace vesper::sim {

bool is_in(const World& world, NodeId node, Transient state) {
  constexpr std::uint64_t kUsualLag = 3;
  if (!world.is_up(node) || world.has_stopped(node)) return false;
  const raft::Raft* const raft = world.node(node).raft();
  if (raft == nullptr) return state == Transient::kBootstrap;
  switch (state) {
    case Transient::kBootstrap:
      return false;
    case Transient::kRestart:
      return world.life_of(node) > 1 && (!raft->leader() || !world.view(node).is_current);
    case Transient::kElection:
      return node::role_of(*raft) == node::Role::kCandidate;
    case Transient::kTakeover:
      return raft->is_leader() && raft->log().term_at(raft->commit()) != raft->term();
    case Transient::kHandover:
      return raft::transfer_target(*raft).has_value();
    case Transient::kCatchUp: {
      const std::optional<NodeId> leader = world.leader();
      return leader && raft->leader() == leader && world.is_connected(node, *leader) &&
             raft->durable().plus(kUsualLag) < world.node(*leader).raft()->commit();
    }
    case Transient::kSnapshot:
      return world.disk(node).has_file(storage::kSnapshotTemporary);
    case Transient::kInstall:
      return world.disk(node).has_file(storage::kIncomingTemporary);
    case Transient::kMemberChange:
      return raft->configuration().is_joint() ||
             raft->configurations().latest_index() > raft->commit();
    case Transient::kRepair:
      return world.view(node).doubt.has_value();
    case Transient::kFullDisk:
      return world.view(node).disk_full;
    case Transient::kSweep:
      return world.node(node).machine()->store().keys().is_sweeping();
    case Transient::kRestore:
      return world.had_disaster() && !raft->leader();
  }
  VESPER_UNREACHABLE();
}

}  // namespace vesper::sim
