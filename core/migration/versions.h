// The cluster versions below kOldestLiveVersion, and the rules under which their log entries are
// applied. Only this folder names these versions. core/FORMATS.md explains how a cluster leaves
// them: all members switch at one index of the Raft log.
#pragma once

#include "core/base/version.h"

namespace vesper::migration {

inline constexpr ClusterVersion kVersion1{1};
inline constexpr ClusterVersion kVersion2{2};
inline constexpr ClusterVersion kVersion3{3};
inline constexpr ClusterVersion kVersion4{4};

// The lowest format of a data directory, a snapshot or a backup.
inline constexpr ClusterVersion kOldestFormat = kVersion1;
// The lowest version that an entry in a stored log can raise a cluster to.
inline constexpr ClusterVersion kLowestRaise = kVersion3;
// The version in the greetings of a joining node of release 0.7.0, although that node reads version
// 5. Such a node may have to replace a lost member during a rolling upgrade or after a rollback.
inline constexpr ClusterVersion kVersionOfJoiningGreetings = kVersion2;

// How the state machine applies an entry. All members must get the same result from a stored entry
// as the release that wrote the entry, so a row of this table never changes.
struct Rules {
  // If false, a put replaces its key without history (plain_pairs.h), no entry is a call, and the
  // state cannot be written to a snapshot.
  bool has_revisions = false;
  // A put can name its session by kPlainSessionBit and the session's raw id.
  bool has_plain_sessions = false;
  // A call may scan and copy only a limited amount of data.
  bool has_work_limits = false;
  bool has_lease_checkpoints = false;
  // Disabling authentication invalidates all tokens.
  bool ends_tokens = false;
  // The state lists the leaders' first entries (core/store/term_history.h).
  bool has_term_history = false;
  // A put can raise the version of its key (kv::Put::least_version).
  bool has_least_versions = false;
  // A put can give its key a lease of its own (kv::Put::ttl).
  bool has_own_leases = false;
};

constexpr Rules rules_of(ClusterVersion version) {
  return {.has_revisions = version >= kVersion2,
          .has_plain_sessions = version >= kVersion3,
          .has_work_limits = version >= kVersion3,
          .has_lease_checkpoints = version >= kVersion4,
          .ends_tokens = version >= kVersion4,
          .has_term_history = version >= kVersion6,
          .has_least_versions = version >= kVersion6,
          .has_own_leases = version >= kVersion7};
}

}  // namespace vesper::migration
