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

// A backup is taken whenever the number of revisions since the first backup has doubled. A restore
// uses the second newest backup, so it loses at least half of those revisions in a run of any
// length.
class FaultBackups {
 public:
  // Takes a backup if one is due. Call it before each call of a client.
  void update(const World& world);
  // Whether the backup that restore() would use is older than the revision `now`.
  bool can_restore(kv::Revision now) const;
  // Kills all processes, and rebuilds the initial members' data directories from the backup.
  void restore(World& world);

 private:
  kv::Revision first_ = 0;
  std::shared_ptr<const node::FlatState> older_;
  std::shared_ptr<const node::FlatState> newer_;
};

}  // namespace vesper::sim
