// Reads what one data directory still holds of a cluster that lost its majority for good. No node
// may use the directory meanwhile, and nothing in it is changed. `vesperctl recover-with-data-loss`
// reads all directories that are left, chooses the one whose log ends at the highest (term, index),
// and makes a backup from it.
//
// Why this one: it holds every committed entry that any of them holds, as in elections (paper
// section 5.4.1). Let one hold the committed entry e of term t, and let the chosen log end in term
// u >= t. If u > t, the leader of u had e (Leader Completeness, 5.4.3) and appended its own entries
// after e. If u = t, the last entry comes from the leader that appended e, and is e or a later one.
// In both cases Log Matching (5.3) puts e into the chosen log, even if that is only the intact
// beginning of a damaged one.
//
// Entries that none of them holds are gone, even acknowledged ones, and nobody knows how many. The
// last entries of the chosen log are kept, committed or not: their clients were told nothing, or
// that the outcome is unknown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/node/log/stored_state.h"

namespace vesper::node {

struct Survivor {
  storage::Identity identity;
  LogPosition last;                   // where its log ends
  std::optional<std::string> damage;  // what is missing after that, and why
  Index commit;                       // the last entry that its node knew to be committed
  // The state after all entries up to `last`, committed or not.
  kv::StateMachine machine;
  raft::Configuration configuration;
  std::uint64_t log_bytes = 0;
  // Why the node has stopped, if its leader's history lacked entries of this directory.
  std::optional<std::string> fork_note;

  storage::SnapshotHeader end() const {
    return {.cluster = identity.cluster, .last = last, .log_bytes = log_bytes};
  }
};

// Blocking.
// Errors: kCorruption (as read_stored_state), kDiverged (the node was outvoted), kInvalid (the
// directory belongs to no cluster), kMismatch, kIo.
Result<Survivor> read_survivor(storage::Disk& disk, IfDamaged if_damaged,
                               kv::SessionBounds sessions = {});

// Warns of the voters in `members` whose directories a recovery has not `used`. Empty if the
// recovery has used the directories of all voters.
std::string where_newer_data_may_be(const raft::Configuration& members,
                                    const std::vector<NodeId>& used);

}  // namespace vesper::node
