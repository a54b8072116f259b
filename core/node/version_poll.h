// Before a leader raises the cluster version, it asks every member for the highest version that it
// reads. It asks anew for each request, because a member may have gone back to an older program. A
// program of version 2 does not answer. A pure value: Running sends its frames.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "core/base/time.h"
#include "core/node/wire.h"

namespace vesper::node {

class VersionPoll {
 public:
  struct Options {
    NodeId leader;
    ClusterVersion wanted;
    std::uint64_t id = 0;  // differs from that of every earlier poll
    Duration repeat_interval;
    Instant deadline;
  };
  explicit VersionPoll(const Options& options) : options_(options), able_{options.leader} {}

  void on_reply(NodeId from, const VersionReply& reply) {
    if (reply.poll == options_.id && reply.highest >= options_.wanted) able_.insert(from);
  }
  // The members, learners too, that have not said that they read the version.
  std::vector<NodeId> missing(const raft::Configuration& members) const {
    std::vector<NodeId> ids;
    for (const raft::Member& member : members.members()) {
      if (!able_.contains(member.id)) ids.push_back(member.id);
    }
    return ids;
  }
  // What to send to the missing members now, if anything.
  std::optional<VersionRequest> take_request(Instant now) {
    if (now < next_request_) return std::nullopt;
    next_request_ = now + options_.repeat_interval;
    return VersionRequest{options_.id};
  }
  bool is_over(Instant now) const { return now >= options_.deadline; }

 private:
  Options options_;
  std::set<NodeId> able_;
  Instant next_request_;
};

}  // namespace vesper::node
