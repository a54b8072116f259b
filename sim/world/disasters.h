// What an operator does after a disaster: a restore from a backup, or a forced new cluster. From
// the first of these on, a world may have several clusters at a time. world_disasters.cc has the
// code.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/store/store.h"
#include "sim/world/observers.h"

namespace vesper::sim {

// The arguments of `vesperctl restore --name`.
struct RestoreOrder {
  SharedBytes backup;
  std::string token;  // empty: that of the first cluster
  bool bumps_revision = true;
};

struct Disasters {
  // A node that is to force a new cluster, and has not shown its id yet.
  struct Forcing {
    NodeId node;
    std::uint32_t life = 0;
  };

  std::uint64_t count = 0;
  // The cluster that the last one has made. The world's leader and members are those of it.
  std::optional<ClusterId> newest;
  std::optional<Forcing> forcing;
  // They hear nothing from the first disaster on.
  Observers of_one_history;
};

// Requires: no deleted keys are being swept.
StoreContents contents_of(const kv::Store& store);

}  // namespace vesper::sim
