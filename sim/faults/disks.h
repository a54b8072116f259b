// Actions on disks.
#pragma once

#include <algorithm>

#include "core/storage/disk.h"
#include "sim/faults/action.h"
#include "sim/world/config.h"

namespace vesper::sim::actions {

struct FailSync : OnNodes {
  static constexpr ActionWord kWord{"fail-sync", "the next fsync of the WAL fails",
                                    "node = \"leader\""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kNever,
                                                      Sends::kLater, EndedBy("restart"));

  void strike(Stage& stage, NodeId node) const {
    if (!stage.world.is_up(node)) return;
    stage.world.refuse(node, {.operation = DiskOperation::kSync, .lasts = false});
  }
};

struct Disk : OnNodes {
  static constexpr ActionWord kWord{"disk", "sets the speed of a disk",
                                    "node = \"leader\"\nsync = \"50ms\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault, Sends::kLater, EndedBy());
  DelaySpec sync;
  // The share of operations that take longer, and how much longer.
  std::optional<Range<Parts>> spikes;
  std::optional<DelaySpec> spike;

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.needs(KeyWord{"sync", "see `[disk]`"}, sync);
    visitor.may(KeyWord{"spikes", "see `[disk]`"}, spikes);
    visitor.may(KeyWord{"spike", "see `[disk]`"}, spike);
  }
  std::optional<RuleProblem> check() const {
    if (!spike || spikes) return std::nullopt;
    return RuleProblem{"spike", "needs the key \"spikes\": how many operations take longer"};
  }
  void strike(Stage& stage, NodeId node) const {
    const WorldConfig& config = stage.world.config();
    DiskSpec disk = own_or(config.disks, node, config.disk);
    disk.sync = sync;
    if (spikes) disk.spikes = *spikes;
    if (spike) disk.spike = *spike;
    stage.world.set_disk(node, disk);
  }
  void undo(Stage& stage, NodeId node) const {
    const WorldConfig& config = stage.world.config();
    stage.world.set_disk(node, own_or(config.disks, node, config.disk));
  }
  bool operator==(const Disk&) const = default;
};

struct DiskRoom : OnNodes {
  static constexpr ActionWord kWord{"disk-room", "a disk has free space again", "node = \"n1\""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kLater);

  void strike(Stage& stage, NodeId node) const { stage.world.set_disk_room(node, std::nullopt); }
};

struct DiskFull : OnNodes {
  static constexpr ActionWord kWord{"disk-full", "a disk has only `room` bytes of free space",
                                    "node = \"n1\"\nroom = 4096"};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("disk-room"));
  Range<std::uint64_t> room;
  bool in_place = false;  // writes inside files use space too

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.may(KeyWord{"room", "free bytes"}, room);
    visitor.may(KeyWord{"in_place", "overwriting needs space too"}, in_place);
  }
  void strike(Stage& stage, NodeId node) const {
    stage.world.set_disk_room(node, SimDisk::Room{.bytes = room.value(), .is_in_place = in_place});
  }
  void undo(Stage& stage, NodeId node) const { DiskRoom().strike(stage, node); }
  bool operator==(const DiskFull&) const = default;
};

struct DiskMend : OnNodes {
  static constexpr ActionWord kWord{"disk-mend", "ends the stalls and errors of a disk",
                                    "node = \"all\""};
  static constexpr auto kTraits = ActionTraits::ending(Sends::kLater);

  void strike(Stage& stage, NodeId node) const { stage.world.mend_disk(node); }
};

struct DiskStall : OnNodes {
  static constexpr ActionWord kWord{"disk-stall", "a disk does not answer until disk-mend",
                                    "node = \"leader\"\nlane = \"log\""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kByDefault,
                                                      Sends::kLater, EndedBy("disk-mend"));
  std::optional<storage::DiskLane> lane;  // nullopt: both

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.may(KeyWord{"lane", "which I/O stalls; default: both"}, lane);
  }
  void strike(Stage& stage, NodeId node) const { stage.world.stall_disk(node, lane); }
  void undo(Stage& stage, NodeId node) const { DiskMend().strike(stage, node); }
  bool is_futile(const Stage& stage, const std::vector<NodeId>& on) const {
    return std::ranges::all_of(on, [&](NodeId node) {
      const SimDisk& disk = stage.world.disk(node);
      return disk.is_stalled(lane.value_or(storage::DiskLane::kLog)) &&
             disk.is_stalled(lane.value_or(storage::DiskLane::kBackground));
    });
  }
  bool operator==(const DiskStall&) const = default;
};

struct DiskError : OnNodes {
  static constexpr ActionWord kWord{"disk-error", "the next operation of this kind fails",
                                    "node = \"leader\"\noperation = \"write\""};
  static constexpr auto kTraits = ActionTraits::fault(
      Endangers::kTargets, InNemesis::kByDefault, Sends::kLater, EndedBy("disk-mend", "restart"));
  DiskOperation operation = DiskOperation::kRead;
  bool lasting = false;  // every such operation from now on

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.needs(KeyWord{"operation", "what fails"}, operation);
    visitor.may(KeyWord{"lasting", "all later ones fail too"}, lasting);
  }
  void strike(Stage& stage, NodeId node) const {
    stage.world.refuse(node, {.operation = operation, .lasts = lasting});
  }
  void undo(Stage& stage, NodeId node) const { DiskMend().strike(stage, node); }
  bool operator==(const DiskError&) const = default;
};

struct Damage : OnNodes {
  static constexpr ActionWord kWord{"damage", "corrupts data on a disk",
                                    "node = \"n1\"\npart = \"record\""};
  static constexpr auto kTraits =
      ActionTraits::fault(Endangers::kTargets, InNemesis::kOnRequest, Sends::kLater, EndedBy());
  DamagePart part = DamagePart::kRecord;  // no effect if the disk has no such part

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.needs(KeyWord{"part",
                          "the target. With `name` a file disappears, with `old-name` a removed "
                          "one returns; both need a node that is down"},
                  part);
  }
  // If a node loses a file before it has recorded earlier damage, its disk may show neither fault.
  // A damaged founder blocks the bootstrap. Only steps that are not optional may cause either.
  void strike(Stage& stage, NodeId node) const {
    const bool takes_file = part == DamagePart::kName || part == DamagePart::kOldName;
    const bool is_forming =
        stage.world.is_up(node) && stage.world.view(node).phase == node::Phase::kForming;
    if (stage.is_optional && (is_forming || (takes_file && stage.world.is_struck(node)))) return;
    stage.world.damage(node, part);
  }
  bool operator==(const Damage&) const = default;
};

struct Wipe : OnNodes {
  static constexpr ActionWord kWord{"wipe", "a node crashes and loses all data on its disk",
                                    "node = \"n1\""};
  static constexpr auto kTraits = ActionTraits::fault(Endangers::kTargets, InNemesis::kNever,
                                                      Sends::kLater, EndedBy("restart"));
  bool keeps_running = false;
  bool keeps_folders = false;

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.may(KeyWord{"keeps_running", "deletes the files under the running process"},
                keeps_running);
    visitor.may(
        KeyWord{
            "keeps_folders",
            "spares the folder `member` of a named node that is down, as `rm` without `-r` does"},
        keeps_folders);
  }
  bool operator==(const Wipe&) const = default;
  void strike(Stage& stage, NodeId node) const {
    stage.world.wipe(node, keeps_running, keeps_folders);
  }
  void undo(Stage& stage, NodeId node) const { stage.world.restart(node); }
  // Calm::run restarts the process last, when its machine is healthy again.
  static void calm(Stage& /*stage*/, NodeId /*node*/) {}
  bool is_futile(const Stage& stage, const std::vector<NodeId>& on) const {
    return std::ranges::all_of(on, [&](NodeId node) {
      return !stage.world.is_up(node) && stage.world.disk(node).used() == 0;
    });
  }
};

}  // namespace vesper::sim::actions
