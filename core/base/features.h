// Lists the features that each cluster version enables (core/FORMATS.md). A node and its service
// ask for a feature by name. Version numbers are compared only where bytes are encoded, where the
// state machine applies an entry, where the version itself is raised, and where a start reads the
// format of a directory before any node runs.
#pragma once

#include "core/base/version.h"

namespace vesper {

struct Features {
  // A revision identifies one state of the store. Serializable reads and local backups depend on
  // this.
  bool has_revisions = false;

  bool has_alarms = false;
  bool has_bcrypt = false;          // password hashes in etcd's form
  bool has_large_requests = false;  // requests may exceed the default RequestLimits
  bool has_memory_limits = false;   // members tell each other their limits of memory
  bool has_profiles = false;        // the configuration has the members' names and URLs
  bool has_work_limits = false;     // an entry may scan and copy only a limited amount of data

  bool has_disk_limits = false;  // members tell each other their disk space for a snapshot
  bool has_fences = false;       // the WAL records the commit index
  bool has_lease_checkpoints = false;
  bool has_quota_in_puts = false;  // log entries of `PUT /request` carry the store's quota
  bool has_speed_checks = false;   // a slow leader can ask whether another voter is faster

  bool has_follower_probes = false;  // a follower can find out that it is sick
  bool has_json_values = false;      // puts in transactions may have JSON values
  // A voter's speed check can carry a payload, and can require answers from all voters.
  bool has_loaded_speed_checks = false;
};

constexpr Features features_of(ClusterVersion version) {
  return {.has_revisions = version >= kVersion2,
          .has_alarms = version >= kVersion3,
          .has_bcrypt = version >= kVersion3,
          .has_large_requests = version >= kVersion3,
          .has_memory_limits = version >= kVersion3,
          .has_profiles = version >= kVersion3,
          .has_work_limits = version >= kVersion3,
          .has_disk_limits = version >= kVersion4,
          .has_fences = version >= kVersion4,
          .has_lease_checkpoints = version >= kVersion4,
          .has_quota_in_puts = version >= kVersion4,
          .has_speed_checks = version >= kVersion4,
          .has_follower_probes = version >= kVersion5,
          .has_json_values = version >= kVersion5,
          .has_loaded_speed_checks = version >= kVersion5};
}

}  // namespace vesper
