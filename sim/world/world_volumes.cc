// The part of World that wipes volumes, takes them away and brings them back. Only the faults
// `wipe`, `lose-volume` and `restore`, and the operator, delete files.
#include "core/storage/identity.h"
#include "core/storage/notes.h"
#include "sim/world/world.h"

namespace vesper::sim {

storage::Identity identity_on(const SimDisk& disk) {
  const auto file = disk.look_at(storage::kIdentityFile);
  if (!file.ok()) return {};
  const auto identity = storage::decode_identity(file.value().view());
  return identity.ok() ? identity.value() : storage::Identity();
}

void WorldImpl::note_cluster(Machine& machine) {
  meet_cluster(machine, cluster_on(machine.disk));
}

void WorldImpl::wipe_disk(Machine& machine) {
  machine.disk.wipe();
  machine.volume.cluster = {};
  machine.volume.is_wiped = true;
  machine.volume.hides_writes = machine.volume.has_covering_marker = false;
  tell(ProcessFault{ProcessFault::Kind::kWiped, machine.member});
  observers.tell<&WorldObserver::on_wipe>(now, machine.member);
  note_missing_volumes();
}

IdleVolume WorldImpl::exchange_volume(Machine& machine, IdleVolume next) {
  VESPER_CHECK(machine.node == nullptr || machine.is_starting);
  note_cluster(machine);
  machine.volume.incarnation = identity_on(machine.disk).incarnation;
  const ClusterId cluster = machine.volume.cluster;
  IdleVolume former{std::exchange(machine.volume, next.volume),
                    machine.disk.exchange_files(std::move(next.files))};
  // A directory that has joined no cluster lacks whatever the member has stored meanwhile.
  if (next.volume.cluster == ClusterId()) {
    machine.volume.member = machine.member;
    // The cluster may still record the directory of a new member that has greeted it.
    const bool has_greeted = config.node.auto_replaces && machine.member.value() >= config.nodes &&
                             former.volume.incarnation != Incarnation();
    const bool has_joined = cluster != ClusterId() || has_greeted;
    machine.volume.is_wiped = former.volume.is_wiped || has_joined;
    if (has_joined) tell(ProcessFault{ProcessFault::Kind::kDetached, machine.member});
  }
  observers.tell<&WorldObserver::on_volume>(now, machine.member, machine.volume.id);
  claim(machine, machine.volume.member);
  return former;
}

void WorldImpl::take_volume_away(Machine& machine, VolumeAbsence why) {
  std::optional<IdleVolume> other;
  if (why != VolumeAbsence::kLost) other = std::exchange(machine.spare_directory, std::nullopt);
  if (!other) other = IdleVolume{{std::exchange(next_volume, next_volume.next()), machine.member}};
  machine.absent = {exchange_volume(machine, std::move(*other)), why};
  note_missing_volumes();
}

void WorldImpl::bring_volume_back(Machine& machine) {
  auto [own, why] = *std::exchange(machine.absent, std::nullopt);
  if (why == VolumeAbsence::kLost) wipe_disk(machine);
  IdleVolume other = exchange_volume(machine, std::move(own));
  if (why != VolumeAbsence::kLost) machine.spare_directory = std::move(other);
  marks.hit("old volume returned");
  note_missing_volumes();
}

bool WorldImpl::awaits_mount(const Machine& machine) const {
  return config.fstab && machine.absent && machine.absent->why == VolumeAbsence::kLateMount;
}

void WorldImpl::show_volume(Machine& machine) {
  machine.disk.set_covered(false);
  bring_volume_back(machine);
}

void WorldImpl::uncover(Machine& stopped) {
  show_volume(stopped);
  stopped.is_start_due = true;
  after(kSupervisorDelay, [this, &stopped, life = stopped.life] {
    if (stopped.life != life) return;
    tell(ProcessFault{ProcessFault::Kind::kReattached, stopped.member});
    start_node(stopped);
  });
}

// If no machine runs on a cluster's data, nothing can keep the empty nodes from a bootstrap.
void WorldImpl::note_missing_volumes() {
  bool is_any_missing = false;
  for (const auto& each : machines) {
    note_cluster(*each);
    if (each->volume.cluster != ClusterId()) return;
    is_any_missing |=
        (each->spare_directory && each->spare_directory->volume.cluster != ClusterId()) ||
        (each->absent && each->absent->own.volume.cluster != ClusterId());
  }
  if (!is_any_missing) return;
  marks.hit("all volumes missing");
  for (const auto& each : machines) each->volume.may_bootstrap = true;
}

// --- Faults ---

void World::wipe(NodeId node, bool keeps_running, bool keeps_folders) {
  if (!is_present(node)) return;
  Machine& machine = machine_of(node);
  if (!keeps_running) crash(node, CrashLoss::kLoseAll);
  if (machine.node == nullptr) {
    const bool keeps_marker = keeps_folders && machine.disk.has_file(storage::kInnerMarker);
    wipe_disk(machine);
    if (keeps_marker) machine.disk.put_marker(storage::kInnerMarker);
    return;
  }
  machine.disk.unlink_all();
  tell(ProcessFault{ProcessFault::Kind::kUnlinked, node});
}

void World::lose_volume(NodeId node, bool may_return) {
  Machine& machine = machine_of(node);
  if (!machine.has_begun()) return;
  crash(machine.member);
  if (may_return && !machine.absent && !machine.volume.is_wiped) {
    take_volume_away(machine, VolumeAbsence::kLost);
  } else {
    wipe_disk(machine);
  }
  restart(machine.member);
}

void World::leave_volume(NodeId node, VolumeAbsence why) {
  Machine& machine = machine_of(node);
  if (!machine.has_begun() || !has_own_volume(node)) return;
  crash(machine.member);
  take_volume_away(machine, why);
  restart(machine.member);
}

void World::return_volume(NodeId node, VolumeAbsence why) {
  Machine& machine = machine_of(node);
  if (!machine.absent || machine.absent->why != why || machine.disk.is_covered()) return;
  if (why != VolumeAbsence::kLateMount) {
    crash(machine.member);
    bring_volume_back(machine);
    return restart(machine.member, ProcessFault::Kind::kReattached);
  }
  tell(ProcessFault{ProcessFault::Kind::kMounted, machine.member});
  machine.disk.set_covered(true);
  if (machine.node == nullptr) return uncover(machine);
  if (machine.has_exited()) plan_visit(machine, kSupervisorDelay);
}

}  // namespace vesper::sim
