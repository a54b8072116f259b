// Faults of disks, clocks and processors that the caller injects.
#include <algorithm>
#include <utility>

#include "sim/world/damage.h"
#include "sim/world/world.h"

namespace vesper::sim {

namespace {

std::int64_t drift_of(const WorldConfig& config, MachineId machine) {
  return own_or(config.clocks, first_id_of(machine), ClockSpec()).drift_ppm.value().ppm;
}

}  // namespace

void WorldImpl::note_misdeeds(Machine& machine) {
  const SimDisk::Misdeeds misdeeds = machine.disk.take_misdeeds();
  marks.hit("disk operation took much longer", misdeeds.spikes);
  for (const Fault& damage : misdeeds.damages) {
    tell(damage);
    note_damage(machine);
  }
  for (const DiskOperation operation : misdeeds.errors) {
    observers.tell<&WorldObserver::on_disk_error>(now, machine.member, operation);
  }
}

void WorldImpl::note_damage(Machine& machine) {
  machine.volume.damage = Volume::Damage::kUnfound;
  observers.tell<&WorldObserver::on_damage>(now, machine.member);
}

void World::slow_down(NodeId node, Duration delay) {
  const Duration most = std::max(delay, config().turn_delay_max);
  if (std::exchange(machine_of(node).turn_delay_max, most) == most) return;
  tell(ProcessFault{ProcessFault::Kind::kSlowed, present_id(node)});
}

// --- Disks ---

void World::stall_disk(NodeId node, std::optional<storage::DiskLane> lane) {
  for (const auto each : {storage::DiskLane::kLog, storage::DiskLane::kBackground}) {
    if (!lane || *lane == each) machine_of(node).disk.stall(each);
  }
  tell(DiskFault{DiskFault::Kind::kStalled, present_id(node)});
}

void World::refuse(NodeId node, SimDisk::Refusal refusal) {
  machine_of(node).disk.refuse(refusal);
  tell(DiskRefuses{
      .node = present_id(node), .operation = refusal.operation, .lasts = refusal.lasts});
}

void World::mend_disk(NodeId node) {
  if (!machine_of(node).disk.mend()) return;
  tell(DiskFault{DiskFault::Kind::kMended, present_id(node)});
}

void World::damage(NodeId node, DamagePart part) {
  if (!is_present(node)) return;
  note_cluster(machine_of(node));
  SimDisk& disk = machine_of(node).disk;
  if (part == DamagePart::kMisdirected || part == DamagePart::kLostWrite) {
    const bool is_lost = part == DamagePart::kLostWrite;
    is_lost ? disk.lose_next_write() : disk.misdirect_next_write();
    return tell(WriteAimedAt{.node = node, .is_lost = is_lost});
  }
  if (part == DamagePart::kName || part == DamagePart::kOldName) {
    if (is_up(node)) return;
    const auto file = find_name(disk, part, disk.damages());
    if (!file) return;
    const bool is_back = part == DamagePart::kOldName;
    is_back ? disk.bring_back(*file) : disk.lose_name(*file);
    tell(NameChanged{.node = node, .file = *file, .is_back = is_back});
  } else {
    const auto place = find_damage(disk, part, disk.damages());
    if (!place) return;
    if (part == DamagePart::kSector) {
      disk.lose_sector(place->file, place->offset);
    } else {
      disk.flip_bit(place->file, place->offset, place->bit);
    }
    tell(BytesDamaged{.node = node, .at = {.file = place->file, .offset = place->offset}});
  }
  note_damage(machine_of(node));
}

// --- Clocks ---

void World::change_clock(NodeId node, const ClockChange& change) {
  Machine& machine = WorldImpl::machine_of(node);
  const bool stood_still = machine.clock.stands_still();
  machine.clock.change(change);
  tell(ClockFault{.node = machine.member, .change = change});
  observers.tell<&WorldObserver::on_clock_jumped>(now(), change.jump);
  if (machine.clock.stands_still() != stood_still) {
    observers.tell<&WorldObserver::on_clock_stopped>(now(), machine.member, !stood_still);
  }
  if (machine.node == nullptr || machine.is_paused || machine.has_stopped) return;
  arm_timer(machine);
}

void World::calm_clock(NodeId node) {
  if (is_clock_as_usual(node)) return;
  const std::int64_t drift = drift_of(WorldImpl::config, machine_id(node));
  change_clock(node, {.jump = {}, .drift_ppm = drift, .stands_still = false});
}

bool World::is_clock_as_usual(NodeId node) const {
  const SimClock& clock = machine_of(node).clock;
  return clock.drift_ppm() == drift_of(WorldImpl::config, machine_id(node)) &&
         !clock.stands_still();
}

}  // namespace vesper::sim
