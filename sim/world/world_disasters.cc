// The part of World that simulates backups, restores, forced new clusters and old copies.
#include <algorithm>
#include <iterator>

#include "core/offline/restoration.h"
#include "core/raft/raft.h"
#include "core/snapshot/loader.h"
#include "core/storage/disk_plan.h"
#include "core/storage/notes.h"
#include "sim/world/named.h"
#include "sim/world/world.h"

namespace vesper::sim {

namespace {

// The key for drawing a restored directory's random incarnation. Each restore gets its own draw.
constexpr DrawKey kRestoredIncarnation{Purpose::kIdentity, limits::kNodes + 1};

node::InitialCluster initial_cluster_with(const std::string& token, std::uint32_t count) {
  node::InitialCluster first = identity_of({.initial_size = count}).initial_cluster;
  if (token.empty()) return first;
  return node::InitialCluster::make(first.members(), token).value();
}

node::Backup backup_in(const SharedBytes& file, kv::SessionBounds bounds) {
  storage::SnapshotDecoder head(file.size());
  VESPER_CHECK(head.feed(file.view()).ok());
  node::SnapshotLoader loader(file.size(), head.header().cluster, bounds);
  VESPER_CHECK(loader.feed(file.view()).ok() && loader.finish().ok());
  return {loader.take_machine(), loader.header()};
}

}  // namespace

StoreContents contents_of(const kv::Store& store) {
  StoreContents contents{.revision = store.keys().revision(),
                         .hash = mix64(store.lease_count(), store.users().state_hash())};
  for (auto place = store.keys().tree().find({}); place.get() != nullptr; place.advance()) {
    if (place.get()->is_live()) contents.hash += place.get()->newest().hash();
  }
  for (const kv::Record& each : store.all_leases()) {
    const kv::Lease lease = kv::lease_in(each);
    contents.hash +=
        mix64(static_cast<std::uint64_t>(lease.id), static_cast<std::uint64_t>(lease.seconds));
  }
  return contents;
}

// --- Backups ---

std::optional<SharedBytes> World::newest_snapshot(NodeId node) const {
  const auto file = machine_of(node).disk.look_at(storage::snapshot_name(view(node).snapshot));
  if (!file.ok()) return std::nullopt;
  storage::SnapshotDecoder decoder(file.value().size());
  if (!decoder.feed(file.value().view()).ok()) return std::nullopt;
  return file.value();
}

// --- New clusters ---

void WorldImpl::begin_disaster(const ProcessFault& fault) {
  ++disasters.count;
  note_roles_changed();
  tell(fault);
}

void WorldImpl::follow_cluster(ClusterId cluster, raft::Configuration first_members) {
  disasters.newest = cluster;
  disasters.forcing.reset();
  disasters.founders.clear();
  members_now = members_committed.emplace_back(std::move(first_members));
  members_known_to = Index();
  ++members_version;
  note_roles_changed();
}

void World::restore(NodeId node, const RestoreOrder& order) {
  Machine& machine = this->machine(first_machine_of(node));
  crash(machine.member);
  if (machine.absent) bring_volume_back(machine);
  // The directory on the volume may be a substitute's.
  if (machine.member != node) wipe_disk(machine);
  machine.volume = {machine.volume.id, node};
  claim(machine, node);
  mend_disk(node);
  set_disk_room(node, std::nullopt);
  begin_disaster({ProcessFault::Kind::kRestored, node});

  const node::InitialCluster initial = initial_cluster_with(order.token, config().nodes);
  const Incarnation incarnation(Random(config().seed).draw(kRestoredIncarnation, disasters.count) |
                                1);
  const auto gap = order.bumps_revision ? std::nullopt : std::optional<kv::Revision>(0);
  node::Backup backup = backup_in(order.backup, config().node.sessions);
  const StoreContents promised = contents_of(backup.machine.store());

  machine.disk.wipe();
  // Like vesperctl, fit the first WAL segment to the disk.
  const auto wal = storage::DiskPlan(machine.disk.measure()).fitted(config().node.wal);
  node::Restoration restoration =
      node::restoration_of_member(backup, initial, node, incarnation, gap, wal);
  std::vector<storage::DiskOp> all;
  for (auto ops = restoration.next_batch(); !ops.empty(); ops = restoration.next_batch())
    std::ranges::move(ops, std::back_inserter(all));
  machine.disk.preset(std::move(all));
  const storage::Identity& identity = restoration.plan().identity;
  machine.volume.may_bootstrap = false;
  meet_cluster(machine, identity.cluster);
  machine.left_urls.clear();  // the restored cluster lists the machine's first address
  machine.volume.is_wiped = false;
  machine.command.reset();

  // An earlier restore may have had the same cluster id, and this restore may have replaced the
  // last of its directories. So only the nodes that still run count for members().
  follow_cluster(identity.cluster, initial.configuration());
  for (const auto& each : WorldImpl::machines) {
    if (each->node && each->node->raft() != nullptr && !each->has_stopped) note_members(*each);
  }
  observers.tell<&WorldObserver::on_directory_restored>(now(), identity, promised);
}

bool World::force_new_cluster(NodeId node, bool keeps_flag) {
  if (!is_present(node)) return false;
  Machine& survivor = machine_of(node);
  const auto stored = storage::read_identity(survivor.disk);
  note_misdeeds(survivor);
  if (!stored.ok() || !stored.value() || !stored.value()->formed()) return false;
  crash(node);
  begin_disaster({ProcessFault::Kind::kForced, node});
  // A restored machine gets its command only at its next start.
  if (!survivor.command) survivor.command = first_command(survivor);
  Command& command = *survivor.command;
  command.forces_new_cluster = true;
  command.keeps_force_flag = keeps_flag;
  // A recovery names the node by the id of its directory, which may be a substitute's.
  if (!command.join.empty()) command.id = survivor.volume.member;
  disasters.forcing = {survivor.id, survivor.life + 1, survivor.volume.id};
  return true;
}

// The flag acts on whichever directory a later start finds, unless that has seen the flag before.
void WorldImpl::note_force_flag(Machine& machine) {
  const auto& forcing = disasters.forcing;
  const bool is_announced =
      forcing && forcing->volume == machine.volume.id && forcing->life == machine.life;
  if (!machine.command->forces_new_cluster || !has_data(machine.disk)) return;
  const ProcessFault fault{ProcessFault::Kind::kForced, machine.member};
  if (is_announced || machine.disk.has_file(storage::kForcedFile)) return tell(fault);
  begin_disaster(fault);
  disasters.forcing = {machine.id, machine.life, machine.volume.id};
}

// --- Old copies ---

void World::copy_volume(NodeId node) {
  if (!is_present(node)) return;
  Machine& machine = machine_of(node);
  if (machine.absent || machine.namesake || machine.disk.is_unlinked() ||
      !machine.disk.has_file(storage::kIdentityFile))
    return;
  machine.volume_copy = {machine.volume, machine.disk.copy_of_files()};
  tell(ProcessFault{ProcessFault::Kind::kVolumeCopied, node});
}

bool World::roll_back(NodeId node) {
  if (!is_present(node)) return false;
  Machine& machine = machine_of(node);
  const std::optional<VolumeCopy>& copy = machine.volume_copy;
  if (!copy || machine.absent || copy->volume.member != node || machine.volume.member != node)
    return false;
  crash(node);
  mend_disk(node);
  set_disk_room(node, std::nullopt);
  machine.volume = copy->volume;
  machine.disk.wipe();
  machine.disk.preset(copy->files);
  create_markers(machine);
  disasters.has_rolled_back = true;
  tell(ProcessFault{ProcessFault::Kind::kRolledBack, node});
  return true;
}

// --- The cluster that the world follows ---

// Once the forced node has started, World::leader() and members() refer to that node's cluster,
// which may still be the old cluster: for example, forcing changes nothing for a sole member.
void WorldImpl::note_forced_cluster(const Machine& seen) {
  if (seen.id != disasters.forcing->machine || seen.node->raft() == nullptr) return;
  follow_cluster(seen.node->view().cluster, seen.node->raft()->configuration());
}

// A cluster that is bootstrapped beside missing volumes is an accident, which the world does not
// follow. One on the machines' own volumes is meant to stay.
void WorldImpl::enter_cluster(Machine& machine, ClusterId cluster) {
  const bool was_empty = std::exchange(machine.volume.cluster, cluster) == ClusterId();
  if (std::ranges::count(disasters.clusters, cluster) > 0) return;
  disasters.clusters.push_back(cluster);
  if (disasters.clusters.size() == 1) disasters.founders = identity_on(machine.disk).founders;
  if (!was_empty || !machine.volume.may_bootstrap) return;
  disasters.newest = disasters.newest.value_or(disasters.clusters.front());
  begin_disaster({ProcessFault::Kind::kBootstrapped, machine.member});
  if (machine.absent) return;
  follow_cluster(cluster, raft::Configuration::of_founders(std::vector<Incarnation>(config.nodes)));
  disasters.founders = identity_on(machine.disk).founders;
}

bool WorldImpl::is_in_newest_cluster(const Machine& running) const {
  // During a forced start, no node is in the newest cluster. If a crash has interrupted that start,
  // the previous cluster counts as the newest again.
  const auto& forcing = disasters.forcing;
  if (forcing && machine(forcing->machine).life <= forcing->life) return false;
  return !disasters.newest || running.node->view().cluster == *disasters.newest;
}

}  // namespace vesper::sim
