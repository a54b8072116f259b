// The ids of the simulator's machines and volumes. A member's id is a NodeId, which core chooses.
#pragma once

#include <cstdint>

#include "core/base/types.h"

namespace vesper::sim {

// The founders' machines come first, and then the spares.
using MachineId = StrongId<struct MachineIdTag, std::uint32_t>;
using VolumeId = StrongId<struct VolumeIdTag, std::uint32_t>;

// The id in the first command of the machine: a founder's line, or the id that a spare joins with.
inline NodeId first_id_of(MachineId machine) {
  return NodeId(machine.value());
}
// The machine whose first command has this id.
inline MachineId first_machine_of(NodeId node) {
  return MachineId(node.value());
}

}  // namespace vesper::sim
