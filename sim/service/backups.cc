#include "sim/service/backups.h"

#include "core/offline/flat_state.h"
#include "core/snapshot/writer.h"
#include "sim/world/world.h"

namespace vesper::sim {

void FaultBackups::update(const World& world) {
  const std::optional<NodeId> leader = world.leader();
  if (!leader) return;
  const node::Node& source = world.node(*leader);
  const kv::StateMachine* const machine = source.machine();
  if (machine == nullptr || !machine->is_settled() || !machine->is_migrated()) return;
  const kv::Revision now = machine->store().keys().revision();
  if (!newer_) {
    first_ = now;
  } else if (const kv::Revision last = newer_->head.revision;
             now <= last || now - first_ < 2 * (last - first_)) {
    return;
  }
  const node::NodeView& view = source.view();
  if (view.applied == Index()) return;
  const auto taken = std::make_shared<const node::FlatState>(
      node::flatten(*machine, {.cluster = view.cluster, .last = {view.term, view.applied}}));
  older_ = newer_ ? newer_ : taken;
  newer_ = taken;
}

bool FaultBackups::can_restore(kv::Revision now) const {
  return older_ && older_->head.revision < now;
}

void FaultBackups::restore(World& world) {
  if (!older_) return;
  Result<kv::StateMachine> machine = node::unflatten(*older_);
  VESPER_CHECK(machine.ok());
  // Each restore has its own cluster token, so the new cluster refuses frames of earlier clusters.
  const RestoreOrder order{
      node::whole_snapshot(older_->head.source, world.members(), machine.value()),
      "restore-" + std::to_string(world.disaster_count()), /*bumps_revision=*/false};
  for (NodeId id; id.value() < world.config().all_nodes(); id = id.next()) world.crash(id);
  for (NodeId id; id.value() < world.config().nodes; id = id.next()) world.restore(id, order);
  newer_ = older_;
}

}  // namespace vesper::sim
