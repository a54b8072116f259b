#include "core/start/place.h"

#include <fmt/format.h>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/node/api/advice.h"
#include "core/node/config.h"
#include "core/node/members/own_line.h"

namespace vesper::node {

namespace {

constexpr std::int64_t kLoneListenIntervals = 10;

Place joining_as(NodeId id, const PeerAnswer& answer) {
  Place place{.id = id, .members = answer.members};
  for (const raft::Member& each : answer.members) {
    const bool is_here =
        each.id == id || share_a_url(each.peer_urls(), answer.find(id)->peer_urls());
    if (!is_here) place.join_by.push_back(each.id);
  }
  return place;
}

Place place_as(const raft::Member& member, const Intent& intent, const PeerAnswer& answer) {
  // This node's directory belongs to no cluster yet. Only an initial member can be a voter at that
  // stage, because a member that is added later begins as a learner.
  if (member.standing != raft::Standing::kLearner && intent.id.ok() &&
      intent.id.value() == member.id)
    return {.id = member.id, .is_in_initial_cluster = true, .members = answer.members};
  return joining_as(member.id, answer);
}

bool has_directory(const raft::Member& member, const std::optional<storage::Identity>& stored) {
  return stored && member.incarnation == stored->incarnation;
}

}  // namespace

Result<Place> place_among(const PeerAnswer& answer, const Intent& intent,
                          const raft::Urls& own_urls,
                          const std::optional<storage::Identity>& stored) {
  const raft::Member* const at_own_url = own_member(answer, own_urls, stored);
  if (at_own_url != nullptr && has_directory(*at_own_url, stored))
    return place_as(*at_own_url, intent, answer);
  // An addition that is not committed may be undone, and its id given to another node.
  if (!answer.is_committed)
    return Error{ErrorCode::kUnavailable, "a change of the members is in progress"};
  if (at_own_url != nullptr && !at_own_url->has_joined())
    return place_as(*at_own_url, intent, answer);
  if (!answer.is_of_leader && answer.leader_url.empty()) {
    return Error{ErrorCode::kUnavailable,
                 "the data directory is empty, and the cluster has no leader that could add this "
                 "node. If that lasts, "
                 "run vesperctl doctor with the client URL of a running member"};
  }
  const std::string urls = raft::joined(own_urls);
  // A node with an ip list asks its peers only with --auto-replace, which repairs a lost member.
  if (!intent.is_named()) {
    return Error{ErrorCode::kUnavailable,
                 "the cluster exists, and has no member at " + urls +
                     ". If the other nodes list this one under another address, put that into its "
                     "line, and use --bind. Otherwise add a member with vesperctl member add"};
  }
  const ErrorCode code = answer.is_of_leader ? ErrorCode::kMismatch : ErrorCode::kUnavailable;
  const std::string add =
      fmt::format("etcdctl member add {} --peer-urls={}", shell_word(intent.profile.name), urls);
  if (at_own_url == nullptr) {
    return Error{code, fmt::format("the cluster exists, and has no member at {}. Run `{}`, and "
                                   "start this node again",
                                   urls, add)};
  }
  return Error{
      code, fmt::format("the member at {} has another data directory, and an empty one cannot "
                        "replace it. {}. Without that flag, run `etcdctl member remove {:x}` and "
                        "`{}`, and start this node again",
                        urls, kRepairOfLostDisk, at_own_url->id.next().value(), add)};
}

bool share_a_url(const raft::Urls& some, const raft::Urls& others) {
  return std::ranges::find_first_of(some, others, is_same_address) != some.end();
}

bool is_same_address(std::string_view one, std::string_view other) {
  return ascii_lower_case(without_scheme(one)) == ascii_lower_case(without_scheme(other));
}

const raft::Member* PeerAnswer::find(NodeId id) const {
  const auto found = std::ranges::find(members, id, &raft::Member::id);
  return found == members.end() ? nullptr : &*found;
}

const raft::Member* own_member(const PeerAnswer& answer, const raft::Urls& own_urls,
                               const std::optional<storage::Identity>& stored) {
  const raft::Member* newest = nullptr;
  for (const raft::Member& each : answer.members) {
    if (has_directory(each, stored)) return &each;
    if (share_a_url(each.peer_urls(), own_urls)) newest = &each;
  }
  return newest;
}

std::optional<NodeId> lost_member(const PeerAnswer& answer, const raft::Urls& own_urls,
                                  const std::optional<storage::Identity>& stored) {
  const raft::Member* const member = own_member(answer, own_urls, stored);
  if (member == nullptr || !member->has_joined() || has_directory(*member, stored))
    return std::nullopt;
  return member->id;
}

raft::Urls peers_in(const PeerAnswer& answer, const raft::Urls& own_urls) {
  raft::Urls urls;
  for (const raft::Member& each : answer.members) {
    if (!each.address.empty() && !share_a_url(each.peer_urls(), own_urls))
      urls.push_back(each.address);
  }
  return urls;
}

// A different token is ignored if the answering cluster expects this node: either the cluster has
// recorded this node's directory, or it has added a member at this node's URL that has not joined
// yet. In the second case, --initial-cluster must list exactly the cluster's members. `member add`
// prints that list, but no token.
bool has_other_token(const PeerAnswer& answer, const Intent& intent,
                     const std::optional<storage::Identity>& stored) {
  const std::vector<InitialMember>& listed = intent.initial_cluster.members();
  const auto is_listed = [&](const raft::Member& each) {
    return std::ranges::any_of(listed, [&](const InitialMember& one) {
      return share_a_url(one.peer_urls, each.peer_urls());
    });
  };
  const bool has_its_list =
      listed.size() == answer.members.size() && std::ranges::all_of(answer.members, is_listed);
  const auto awaits = [&](const raft::Member& each) {
    return (stored && each.incarnation == stored->incarnation) ||
           (has_its_list && !each.has_joined() && share_a_url(each.peer_urls(), intent.own_urls));
  };
  return intent.is_named() && intent.may_bootstrap && answer.token != 0 &&
         answer.token != intent.initial_cluster.token_hash() &&
         std::ranges::none_of(answer.members, awaits);
}

// An empty node learns of an existing cluster only if a member calls. A member's connection to a
// machine that was down may take up to an election timeout to come back. The only member of an
// initial cluster has no peer whose consent it needs, so it listens for longer.
Duration listen_time_of(const Intent& intent, const NodeConfig& config) {
  if (config.listen_intervals == 0) return {};
  const std::int64_t intervals =
      std::max(config.listen_intervals, intent.is_lone_founder() ? kLoneListenIntervals : 0);
  return std::max({config.hello_interval * intervals, config.raft.election_timeout_min,
                   config.raft.heartbeat_interval * 2});
}

void take_place(const Intent& intent, const Place& place, NodeConfig& config) {
  config.id = place.id;
  config.join_by = place.join_by;
  config.other_cluster = place.other_cluster;
  config.profile = intent.profile;
  config.initial_cluster = place.is_in_initial_cluster ? intent.initial_cluster : InitialCluster();
  config.addresses = place.is_in_initial_cluster ? intent.initial_members : raft::Urls();
  config.cluster_size = config.addresses.size();
  config.auto_replaces = intent.auto_replaces;
  config.awaits_init = !intent.may_bootstrap;
  // A lone founder has listened before it became a node, and has no peer to wait for.
  const std::int64_t time = intent.is_lone_founder() ? 0 : intent.listen_time.nanoseconds();
  const std::int64_t interval = std::max<std::int64_t>(config.hello_interval.nanoseconds(), 1);
  config.listen_intervals = (time + interval - 1) / interval;
}

const raft::Member* find_own_line(const Intent& intent, PeerAnswer& answer) {
  const std::string& line = intent.own_urls.front();
  const raft::Urls& list = intent.initial_members;
  // A member that reports its own such line is not at this node's address.
  for (raft::Member& each : answer.members) {
    const bool has_other_line = each.id != intent.id.value() && each.id.value() < list.size();
    if (has_other_line && is_same_address(each.address, line)) each.address = list[each.id.value()];
  }
  const raft::Member* const listed = answer.find(intent.id.value());
  const bool has_other_address =
      is_local_url(line) && listed != nullptr && !is_local_url(listed->address);
  return has_other_address ? listed : nullptr;
}

NodeId id_of_directory(NodeId given, const storage::Identity& stored, const PeerAnswer& list) {
  const raft::Member* const own = list.cluster == stored.cluster ? list.find(stored.node) : nullptr;
  const raft::Member* const named = list.find(given);
  // A substitute has a higher id than the member that it replaces. A restore makes founders.
  const bool may_succeed = given < stored.node || stored.node.value() < stored.founders.size();
  const bool is_elsewhere = own != nullptr && named != nullptr && named->address != own->address;
  return own != nullptr && may_succeed && !is_elsewhere ? own->id : given;
}

Result<Place> place_of_id(NodeId id, const PeerAnswer& answer, const std::string& asked) {
  if (answer.find(id) != nullptr) return joining_as(id, answer);
  const std::string add = "vesperctl member add " + asked + " " +
                          (asked.starts_with("https:") ? "https" : "http") +
                          "://<this host>:<port>";
  if (id < answer.next_id) {
    return Error{ErrorCode::kRemoved,
                 name_of(id) + " was removed from the cluster, and ids are never used again. " +
                     "If vesperctl member list shows a later member at this node's address, start "
                     "the node with that id. Otherwise get a new id with: " +
                     add};
  }
  return Error{ErrorCode::kUnavailable,
               name_of(id) + " is not a member of the cluster. Get an id with: " + add};
}

}  // namespace vesper::node
