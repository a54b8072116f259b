// Tells the checks of progress when a disk of limited size is a valid reason to refuse writes.
#pragma once

#include <algorithm>

#include "core/node/api/disk_use.h"
#include "core/node/node.h"
#include "sim/scenario/scenario.h"
#include "sim/world/disk.h"

namespace vesper::sim {

inline bool has_finite_disk(const Scenario& scenario) {
  const auto is_finite = [](const DiskSpec& disk) { return disk.size.value().bytes != 0; };
  return is_finite(scenario.disk) || std::ranges::any_of(scenario.disks, [&](const auto& each) {
           return is_finite(each.second);
         });
}

// Whether deleting keys can make this disk usable again. If a fault still limits the disk, that is
// true only if each `disk-full` step has left room for at least eight minimal WAL segments and an
// eighth of the disk, and has not set `in_place`.
inline bool leaves_a_way_out(const Scenario& scenario, const SimDisk& disk) {
  const std::uint64_t least =
      std::max(8 * storage::kSegmentBytesMin, disk.size().value_or(UINT64_MAX) / 8);
  return !disk.has_limit() || std::ranges::all_of(scenario.steps, [&](const Step& step) {
    const auto* full = std::get_if<actions::DiskFull>(&step.action);
    return full == nullptr || (full->room.value() >= least && !full->in_place);
  });
}

// Whether the voters' disks are so full that the leader may refuse a new key of this size. The
// invariant `way-out` then demands that writes succeed again after a delete and a compaction.
inline bool exceeds_disks(const node::Node& leader, std::uint64_t bytes) {
  const node::StoreLimits limits = leader.disk_use().store;
  return bytes > limits.put || leader.machine()->store().live_bytes() + bytes > limits.size.keys;
}

}  // namespace vesper::sim
