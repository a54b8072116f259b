// Publishes each member's profile (its name and client URLs) in the Raft configuration. A member
// keeps sending its profile to the leader until the configuration in the member's own log has that
// profile. So the profile is published even if an entry is lost, or a delayed frame brings back an
// old profile. An unchanged profile causes no write. Membership owns this class.
#pragma once

#include <map>

#include "core/node/api/ports.h"
#include "core/node/members/initial_cluster.h"
#include "core/raft/config.h"
#include "core/storage/identity.h"

namespace vesper::node {

class Publisher {
 public:
  struct Inputs {
    const raft::Profile& profile;
    const InitialCluster& initial_cluster;
    const storage::Identity& identity;
    raft::Raft& raft;
    FrameSink& peers;
  };
  explicit Publisher(const Inputs& inputs) : in_(inputs) {}

  const InitialCluster& initial_cluster() const { return in_.initial_cluster; }
  bool is_named() const { return in_.profile.is_named(); }
  // Queues a member's profile at the leader. Requires: if the configuration has no incarnation for
  // `from` yet, the caller has checked that `incarnation` may be recorded.
  void on_publish(NodeId from, Incarnation incarnation, const raft::Profile& profile);
  bool is_waiting(NodeId member) const { return waiting_.contains(member); }

  // Needs no timer, because heartbeats cause enough turns.
  void tell_leader(Instant now);
  // Appends one configuration with all waiting profiles, if Raft takes it. Requires: this node
  // leads.
  void append(Instant now);

  // Returns `members` plus what this node knows but the log may not have yet: this node's own
  // profile, and the names and URLs of the initial members.
  raft::Configuration completed(raft::Configuration members) const;

 private:
  struct Told {
    Incarnation incarnation;
    raft::Profile profile;
  };
  bool is_published() const;
  void name_initial_members(raft::Configuration& members) const;

  const Inputs in_;
  std::map<NodeId, Told> waiting_;
  Instant tell_at_;
};

}  // namespace vesper::node
