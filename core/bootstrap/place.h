// Finds a starting node's id and its peers. A node that is given a name instead of an id looks in
// its data directory, then among the members of a running cluster, and then in the initial cluster.
// So the same command bootstraps a cluster, restarts a member, or starts a member that was removed
// and added again. These functions do no I/O: Bootstrap reads the directory and asks the peers.
// Choosing a wrong id is safe, because the id belongs to a directory only after the cluster has
// agreed (forming.h, membership.h).
#pragma once

#include <optional>
#include <vector>

#include "core/node/members/initial_cluster.h"

namespace vesper::node {

struct NodeConfig;

// The answer of a peer that is in a cluster.
struct PeerAnswer {
  std::vector<raft::Member> members;
  bool is_committed = false;
  bool is_of_leader = false;
  ClusterId cluster = {};
  NodeId next_id = {};
  std::string leader_url = {};  // empty: not known
  std::uint64_t token = 0;      // InitialCluster::token_hash; 0: not known
  std::string record = {};      // all this, as the content of a file

  const raft::Member* find(NodeId id) const;
};

struct Place {
  NodeId id;
  bool is_in_initial_cluster = false;  // then that list also has the ids of the other members
  std::vector<NodeId> join_by = {};
  std::vector<raft::Member> members = {};  // their addresses count until the log has others
  ClusterId other_cluster = {};            // see NodeConfig
  bool is_member = false;                  // the directory knows its cluster
};

// The peer URLs of the other members in an answer.
raft::Urls peers_in(const PeerAnswer& answer, const raft::Urls& own_urls);
// The member at this node's address, if that member's data directory is not the `stored` one.
std::optional<NodeId> lost_member(const PeerAnswer& answer, const raft::Urls& own_urls,
                                  const std::optional<storage::Identity>& stored);

// --- By name ---

// Where to ask, unless the directory belongs to a cluster.
raft::Urls peers_to_ask(const MemberIdentity& own);
// Whether the node must bootstrap its own cluster, because the answering cluster has another token.
bool has_other_token(const PeerAnswer& answer, const MemberIdentity& own,
                     const std::optional<storage::Identity>& stored);

// Errors: kUnavailable (ask again), kMismatch (the operator must act).
Result<Place> choose_place(const MemberIdentity& own,
                           const std::optional<storage::Identity>& stored,
                           const std::optional<PeerAnswer>& answer);

// Sets all in `config` that says who the node is.
void take_place(const MemberIdentity& own, const Place& place, NodeConfig& config);

// --- With an ip list. After an automatic replacement, the node's id is not its line's number ---

// For a directory that belongs to no cluster yet. Errors: kUnavailable.
Result<Place> place_at_line(NodeId line, const std::string& url,
                            const std::optional<storage::Identity>& stored,
                            const PeerAnswer& answer);
// Makes `config`, which describes the node of a line, describe the node at `place`.
void take_place_at_line(const Place& place, NodeConfig& config);

// --- By id, with the addresses of some members ---

// `asked` is for the advice in errors. Errors: kRemoved, kUnavailable (it is not added yet).
Result<Place> place_of_id(NodeId id, const PeerAnswer& answer, const std::string& asked);

}  // namespace vesper::node
