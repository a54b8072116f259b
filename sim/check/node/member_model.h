// A model of what each change does to the members (apps/manual/operate/members.md). It shares no
// code with core/raft/configuration.cc, so that a mistake there shows as a difference.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/raft/configuration.h"

namespace vesper::sim {

struct MemberModel {
  std::vector<raft::Member> members;  // by rising id
  NodeId next_id;

  static MemberModel of(const raft::Configuration& configuration) {
    return {configuration.members(), configuration.next_id()};
  }

  const raft::Member* find(NodeId id) const;
  std::optional<raft::Replacement> replacement() const;

  // Each returns the members after one change, or nothing if the change is impossible.
  std::optional<MemberModel> with_learner(const raft::Urls& urls, bool becomes_voter) const;
  std::optional<MemberModel> with_urls(NodeId id, const raft::Urls& urls) const;
  std::optional<MemberModel> with_substitute(NodeId lost, const std::string& url) const;
  std::optional<MemberModel> with_change(const raft::Configuration::Change& change) const;
  // Leaves a joint configuration.
  MemberModel settled() const;

  // Whether a majority of the old voters satisfies `has`, and so does a majority of the new ones.
  bool has_quorum(const auto& has) const {
    int before = 0;
    int after = 0;
    for (const raft::Member& each : members) {
      const int vote = has(each.id) ? 1 : -1;
      if (raft::is_old_voter(each.standing)) before += vote;
      if (raft::is_new_voter(each.standing)) after += vote;
    }
    return before > 0 && after > 0;
  }

  bool operator==(const MemberModel&) const = default;
};

// Describes each member that differs, for a report.
std::string difference(const MemberModel& before, const MemberModel& after);

}  // namespace vesper::sim
