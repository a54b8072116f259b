#include "core/node/members/initial_cluster.h"

#include <fmt/format.h>

#include <map>
#include <set>

#include "core/base/hash.h"
#include "core/base/limits.h"

namespace vesper::node {

Result<InitialCluster> InitialCluster::make(const std::vector<InitialMember>& members,
                                            std::string_view token) {
  std::map<std::string, raft::Urls> by_name;
  std::set<std::string> seen;
  for (const auto& [name, urls] : members) {
    if (name.empty() || urls.empty())
      return Error{ErrorCode::kInvalid, "each member needs a name and a peer URL"};
    VESPER_TRY(raft::check_profile({.name = name}));
    for (const std::string& url : urls) {
      if (!seen.insert(url).second) return Error{ErrorCode::kInvalid, url + " is given twice"};
      by_name[name].push_back(url);
    }
  }
  if (by_name.empty()) return Error{ErrorCode::kInvalid, "no member is given"};
  if (by_name.size() > limits::kNodes)
    return Error{ErrorCode::kLimit, fmt::format("more than {} members", limits::kNodes)};
  InitialCluster cluster;
  cluster.token_ = token;
  for (auto& [name, urls] : by_name) {
    if (const Status valid = raft::check_urls(urls); !valid.ok())
      return Error{valid.error().code, name + " has " + valid.error().message};
    std::sort(urls.begin(), urls.end());
    cluster.members_.push_back({name, std::move(urls)});
  }
  std::sort(cluster.members_.begin(), cluster.members_.end(),
            [](const auto& a, const auto& b) { return a.peer_urls.front() < b.peer_urls.front(); });
  return cluster;
}

std::uint64_t InitialCluster::digest() const {
  if (members_.empty()) return 0;
  std::uint64_t hash = hash64(as_bytes(token_));
  for (const InitialMember& each : members_)
    hash = hash64(as_bytes(raft::joined(each.peer_urls)), hash);
  return std::max<std::uint64_t>(hash, 1);
}

std::uint64_t InitialCluster::token_hash() const {
  return members_.empty() ? 0 : std::max<std::uint64_t>(hash64(as_bytes(token_)), 1);
}

Result<NodeId> InitialCluster::id_of(const InitialMember& own) const {
  std::string names;
  for (std::uint32_t id = 0; id < members_.size(); ++id) {
    const auto& [name, urls] = members_[id];
    names += (id == 0 ? "" : ", ") + name;
    if (name != own.name) continue;
    if (std::is_permutation(urls.begin(), urls.end(), own.peer_urls.begin(), own.peer_urls.end()))
      return NodeId(id);
    return Error{ErrorCode::kMismatch,
                 fmt::format("the initial cluster has {} at {}, but its advertised peer URLs are "
                             "{}: make them equal",
                             name, raft::joined(urls), raft::joined(own.peer_urls))};
  }
  return Error{ErrorCode::kMismatch,
               fmt::format("the initial cluster has no member with the name \"{}\", only: {}",
                           own.name, names)};
}

raft::Configuration InitialCluster::configuration() const {
  auto initial = raft::Configuration::of_founders(std::vector<Incarnation>(members_.size()));
  for (std::uint32_t id = 0; id < members_.size(); ++id)
    initial.name_founder(NodeId(id), members_[id].name, members_[id].peer_urls);
  return initial;
}

storage::Identity InitialCluster::restored_identity(NodeId id, Incarnation incarnation,
                                                    std::uint64_t backup) const {
  VESPER_CHECK(id.value() < members_.size() && incarnation != Incarnation());
  return {.node = id,
          .incarnation = incarnation,
          .cluster = ClusterId(std::max<std::uint64_t>(mix64(digest(), backup), 1)),
          .founders = std::vector<Incarnation>(members_.size()),
          .format = kNewestVersion,
          .founding_version = kNewestVersion};
}

std::string founding_line(std::uint64_t digest) {
  return fmt::format("{:016x}\n", digest);
}

}  // namespace vesper::node
