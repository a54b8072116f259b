// The state for simulating disaster recovery. Here a "disaster" is a restore from a backup, a
// forced new cluster, or a bootstrap while every directory with data is on a volume that no process
// uses. After the first disaster, a world may contain several clusters at a time.
// world_disasters.cc has the code.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "core/store/store.h"
#include "sim/world/observer.h"

namespace vesper::sim {

// The arguments of `vesperctl restore --name`.
struct RestoreOrder {
  SharedBytes backup;
  std::string token;           // the cluster token; empty: the same as the original cluster's
  bool bumps_revision = true;  // false: `--bump-revision 0`
};

struct Disasters {
  // A node that was told to force a new cluster, while the new cluster's id is not known yet.
  struct Forcing {
    MachineId machine;
    std::uint32_t life = 0;
    VolumeId volume;
  };

  std::uint64_t count = 0;
  bool has_rolled_back = false;  // a volume has gone back to an old copy
  // The cluster that the latest disaster created. World::leader() and members() refer to it.
  std::optional<ClusterId> newest;
  std::optional<Forcing> forcing;
  // The machine, its life and its term, of the last leader that has committed an entry of its term.
  std::tuple<MachineId, std::uint32_t, Term> leadership;
  std::vector<ClusterId> clusters;    // all that there have been, oldest first
  std::vector<Incarnation> founders;  // of the newest cluster, if that was bootstrapped
};

// Requires: the store is not in the middle of a large delete, which it applies in slices.
StoreContents contents_of(const kv::Store& store);

}  // namespace vesper::sim
