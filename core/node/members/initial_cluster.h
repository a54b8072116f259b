// The members that a cluster begins with, for nodes that are started with a name instead of an id.
// Every node derives the same member ids from this list without asking its peers, both at bootstrap
// and after a restore from a backup. The order of the members and of their URLs does not matter.
// This class does no I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/raft/configuration.h"
#include "core/storage/identity.h"
#include "core/storage/notes.h"

namespace vesper::node {

struct InitialMember {
  std::string name;
  raft::Urls peer_urls;
  bool operator==(const InitialMember&) const = default;
};

class InitialCluster {
 public:
  // An empty list of members.
  InitialCluster() = default;
  // Elements with the same name are one member. The token tells clusters with the same URLs apart.
  // Errors: kInvalid (no member, no name, a URL twice), kLimit.
  static Result<InitialCluster> make(const std::vector<InitialMember>& members,
                                     std::string_view token);

  // The members, sorted by their peer URLs. A member's position is its node id.
  const std::vector<InitialMember>& members() const { return members_; }
  const std::string& token() const { return token_; }
  // A hash of the peer URLs and the token. All initial members must agree on it. 0: no members.
  std::uint64_t digest() const;
  // A hash of the token alone. 0: no members.
  std::uint64_t token_hash() const;
  // Errors: kMismatch (no member has this name, or it has other URLs).
  Result<NodeId> id_of(const InitialMember& own) const;

  // The first Raft configuration: all members are voters, with names and peer URLs. Incarnations
  // (the random ids of data directories) are not set; each member reports its own at its first
  // start.
  raft::Configuration configuration() const;
  // The identity of a member that is restored without the others. The cluster id depends only on
  // digest() and `backup`, a hash of all that is restored. Draw `incarnation` at random.
  storage::Identity restored_identity(NodeId id, Incarnation incarnation,
                                      std::uint64_t backup) const;

  bool operator==(const InitialCluster&) const = default;

 private:
  std::vector<InitialMember> members_;
  std::string token_;
};

// An initial member stores InitialCluster::digest in this file, as a line of text. If the file is
// missing, ids must not be derived from the initial cluster: the cluster may have begun with an ip
// list, whose line order defines the ids.
using storage::kFoundingFile;
std::string founding_line(std::uint64_t digest);

enum class ClusterState : std::uint8_t { kNew, kExisting };

// The settings that identify a node that is started with a name instead of an id.
struct MemberIdentity {
  raft::Profile profile;
  raft::Urls peer_urls;
  // The next two fields are ignored once the data directory belongs to a cluster.
  InitialCluster initial_cluster;
  ClusterState state = ClusterState::kNew;
};

}  // namespace vesper::node
