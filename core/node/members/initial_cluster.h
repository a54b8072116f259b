// The members that a cluster begins with, for nodes that are started by name and not by id. Each
// initial member, and each restore of one member, derives the same ids from this list without
// asking the others. The order of the members and of their URLs does not matter. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/raft/configuration.h"
#include "core/storage/identity.h"

namespace vesper::node {

struct InitialMember {
  std::string name;
  raft::Urls peer_urls;
  bool operator==(const InitialMember&) const = default;
};

class InitialCluster {
 public:
  // Without members.
  InitialCluster() = default;
  // Elements with the same name are one member. The token tells clusters with the same URLs apart.
  // Errors: kInvalid (no member, no name, a URL twice), kLimit.
  static Result<InitialCluster> make(const std::vector<InitialMember>& members,
                                     std::string_view token);

  // By node id: sorted by their peer URLs.
  const std::vector<InitialMember>& members() const { return members_; }
  const std::string& token() const { return token_; }
  // A hash of the peer URLs and the token. All initial members must agree on it. 0: no members.
  std::uint64_t digest() const;
  // A hash of the token alone. 0: no members.
  std::uint64_t token_hash() const;
  // Errors: kMismatch (no member has this name, or it has other URLs).
  Result<NodeId> id_of(const InitialMember& own) const;

  // All as voters, with names and peer URLs. Each tells its incarnation when it first starts.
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

// The file `initial-cluster` of an initial member has its digest, as a line of text. Without it,
// the initial cluster says nothing about ids: those of an ip list follow its lines.
inline constexpr const char* kFoundingFile = "initial-cluster";
std::string founding_line(std::uint64_t digest);

enum class ClusterState : std::uint8_t { kNew, kExisting };

// All that a node is told about itself instead of its id.
struct MemberIdentity {
  raft::Profile profile;
  raft::Urls peer_urls;
  // These two count only until the data directory belongs to a cluster.
  InitialCluster initial_cluster;
  ClusterState state = ClusterState::kNew;
};

}  // namespace vesper::node
