// Every configuration that was ever appended to a log, by position. The checkers count quorums with
// them. LogChecker owns it.
#pragma once

#include <functional>
#include <map>
#include <utility>

#include "core/raft/configuration.h"
#include "sim/check/safety/shadow_log.h"

namespace vesper::sim {

class Memberships {
 public:
  explicit Memberships(std::size_t founders);

  void add(LogPosition position, const raft::Configuration& configuration) {
    known_.try_emplace({position.index, position.term}, configuration);
  }
  // All logs are known to agree up to `to`. Of the configurations up to there, only the one in
  // force at `to` in the committed log is kept.
  void settle(const ShadowLog& committed, Index to);
  // The configuration in force in `log` after the entry at `index` was appended.
  struct InForce {
    Index index;
    Term term;
    const raft::Configuration* configuration = nullptr;
  };
  InForce in_force(const ShadowLog& log, Index index) const;
  // Whether the nodes with the entry at `index` of `log` are enough to commit it: a quorum of the
  // configuration in force there, or of a later one that the leader may have used.
  bool may_commit(const ShadowLog& log, Index index,
                  const std::function<bool(NodeId)>& has_it) const;

 private:
  std::map<std::pair<Index, Term>, raft::Configuration> known_;
};

}  // namespace vesper::sim
