// How a node that is started by name finds its id: in its data directory, among the members of a
// running cluster, or in the initial cluster, in this order. So the same command founds a cluster,
// restarts a member, and brings it back after its removal and addition. Pure: the caller reads
// the directory and asks the peers. A wrong answer is safe, because the id belongs to a directory
// only after the cluster has agreed (forming.h, membership.h).
#pragma once

#include <optional>
#include <vector>

#include "core/node/initial_cluster.h"

namespace vesper::node {

struct NodeConfig;

// The answer of a peer that is in a cluster.
struct PeerAnswer {
  std::vector<raft::Member> members;
  bool is_committed = false;
  bool is_of_leader = false;
};

struct Place {
  NodeId id;
  bool is_in_initial_cluster = false;  // as a founder: then that has the ids of the others too
  std::vector<NodeId> join_by;
};

// Where to ask, unless the directory belongs to a cluster.
raft::Urls peers_to_ask(const MemberIdentity& own);

// Errors: kUnavailable (ask again), kMismatch (the operator must act).
Result<Place> choose_place(const MemberIdentity& own,
                           const std::optional<storage::Identity>& stored,
                           const std::optional<PeerAnswer>& answer);

// Sets all in `config` that says who the node is.
void take_place(const MemberIdentity& own, const Place& place, NodeConfig& config);

}  // namespace vesper::node
