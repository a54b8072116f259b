// Takes backups of the store during a run, so that the fault `restore` has one to go back to.
// Taking a backup changes nothing in the run.
#pragma once

#include <memory>

#include "core/store/record.h"

namespace vesper::node {
struct FlatState;
}

namespace vesper::sim {

class World;

// A backup is taken whenever the number of revisions since the first one has doubled, and a restore
// uses the last but one. So it loses at least half of the revisions, however long the run is.
class FaultBackups {
 public:
  // Takes a backup if one is due. Call it before each call of a client.
  void update(const World& world);
  // Whether a restore would take the store back from this revision.
  bool can_restore(kv::Revision now) const;
  // Kills all processes, and gives the initial members directories from the backup.
  void restore(World& world);

 private:
  kv::Revision first_ = 0;
  std::shared_ptr<const node::FlatState> older_;
  std::shared_ptr<const node::FlatState> newer_;
};

}  // namespace vesper::sim
