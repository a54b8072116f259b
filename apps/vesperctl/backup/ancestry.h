// Decides whether one backup or data directory has all writes of another. Only such a descendant
// may take the other's place.
#pragma once

#include <string>
#include <vector>

#include "core/storage/snapshot_format.h"
#include "core/store/state_machine.h"

namespace vesper::ctl {

// The log that has led to a state.
struct Ancestry {
  ClusterId cluster;  // 0: etcd has written the state
  LogPosition last;
  std::vector<kv::TermStart> starts;

  // Whether the entry `last` is from a leader with an id, which needs cluster version 6.
  bool has_id() const { return starts.back().id != 0; }
  kv::LogHistory log() const { return {starts, last.index}; }
};
inline Ancestry ancestry_of(const storage::SnapshotHeader& end, const kv::TermHistory& terms) {
  return {end.cluster, end.last, terms.starts()};
}

// Whether `later` is known to have every entry of `earlier`. A leader's id proves that, also across
// a restore. If `earlier` has no id, this function trusts the cluster id, the term and the index.
bool descends_from(const Ancestry& later, const Ancestry& earlier);
// Whether `later` is of the same cluster and further on, but so many leaders have followed that it
// no longer lists the leader of the last entry of `earlier`. It may or may not descend from it.
bool is_too_old_to_compare(const Ancestry& later, const Ancestry& earlier);

// Names the keys that have changed last, for an operator who must choose between two histories.
// Considers only the changes after `revision`. Empty: the state's history has no such change.
std::string last_changed_keys(const kv::StateMachine& machine, kv::Revision revision);

// Such as "entries 8 to 40 (revisions 5 to 34)". `revision` is the one after the entry `last`.
std::string describe_entries_after(const kv::CommonEnd& common, Index last, kv::Revision revision);

}  // namespace vesper::ctl
