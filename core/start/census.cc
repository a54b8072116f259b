#include "core/start/census.h"

#include <fmt/format.h>

#include "core/node/api/advice.h"

namespace vesper::node {

Census::Census(NodeStatus own) : own_(std::move(own)) {
  for (const NodeStatus::Peer& each : own_.peers) urls_.push_back(each.url);
}

const std::string* Census::next_peer() const {
  const bool is_done =
      asked_ >= std::min<std::size_t>(urls_.size(), limits::kNodes) || has_quorum();
  return is_done ? nullptr : &urls_[asked_];
}

void Census::take(Result<PeerAnswer> answer) {
  const std::string url = urls_[asked_++];
  if (!answer.ok() || (own_.cluster != ClusterId() && answer.value().cluster != own_.cluster))
    return;
  witness_ = url;
  has_leader_ |= answer.value().is_of_leader;
  if (!answer.value().leader_url.empty()) led_.insert(url);
  for (const std::string& peer : peers_in(answer.value(), {own_.url})) {
    if (std::ranges::count(urls_, peer) == 0) urls_.push_back(peer);
  }
  if (!list_ || answer.value().next_id >= list_->next_id) list_ = std::move(answer.value());
}

// A leader alone proves nothing, because it may have lost its quorum a moment ago.
bool Census::has_quorum() const {
  if (!has_leader_) return false;
  std::size_t voters = 0;
  std::size_t answering = 0;
  for (const raft::Member& each : list_->members) {
    if (each.standing == raft::Standing::kLearner) continue;
    ++voters;
    // A substitute answers at the address of the voter that it replaces, and may not vote yet.
    if (std::ranges::count(list_->members, each.address, &raft::Member::address) == 1)
      answering += led_.count(each.address);
  }
  return 2 * answering > voters;
}

const raft::Member* Census::namesake() const {
  const raft::Member* const newest = list_ ? own_member(*list_, {own_.url}, {}) : nullptr;
  return newest != nullptr && newest->id != own_.id ? newest : nullptr;
}

RemovalVerdict judge_removal(const Intent& intent, const std::string& path, const Census& census) {
  using enum RemovalVerdict::Kind;
  const raft::Member* const other = census.namesake();
  const std::string own = name_of(census.own().id);
  // The directory on a volume that is not mounted yet may belong to the member at this address.
  if (census.own().cluster == ClusterId())
    return {other == nullptr && census.has_quorum() ? kFinal : kNotFinal, {}};
  const std::optional<PeerAnswer>& list = census.list();
  const bool is_confirmed = list && list->is_committed && census.own().id < list->next_id &&
                            list->find(census.own().id) == nullptr;
  if (is_confirmed && other != nullptr && other->id < census.own().id) {
    return {kRetire, fmt::format("{} was a substitute for {}, which is still the member at this "
                                 "address. Check --data-dir, and that its volume is mounted",
                                 own, name_of(other->id))};
  }
  const std::string replaced =
      other == nullptr || !other->has_joined()
          ? ""
          : fmt::format(
                "{} has replaced {} at this address, with a data directory that is newer "
                "than {}. ",
                name_of(other->id), own, path);
  if (!census.has_quorum()) {
    const bool may_repair = intent.auto_replaces && (other != nullptr || !is_confirmed);
    return {may_repair ? kNotFinal : kFinal,
            fmt::format("{}No quorum with a leader answers, so keep {}. The cluster may need the "
                        "newer data of a later member that has run on this machine: start the node "
                        "on that member's directory. {}",
                        replaced, path, kWhereDirectoriesHide)};
  }
  if (other != nullptr && intent.auto_replaces)
    return {kRetire, replaced + "The other members have a quorum, and all data"};
  if (replaced.empty())
    return {kFinal, fmt::format("to join as a new member, first delete all of {}/*", path)};
  return {kFinal, replaced +
                      "The other members have a quorum, and all data. Make sure that the volume is "
                      "mounted, and start the node with --auto-replace: it then moves the outdated "
                      "files aside, and joins again"};
}

// Two restores of one backup share a cluster id. So the list counts only if a later member has this
// node's address, and the asked member is gone too. Otherwise that member answers in frames, which
// name its restore. A node that has just been restored waits for the others in any case.
bool shows_removal(const NodeStatus& own, NodeId asked, const PeerAnswer& list) {
  const raft::Member* const later = own_member(list, {own.url}, {});
  return !own.may_meet_other_restore && list.cluster == own.cluster && list.is_committed &&
         list.find(own.id) == nullptr && list.find(asked) == nullptr && later != nullptr &&
         later->id > own.id;
}

}  // namespace vesper::node
