#include "sim/check/node/member_model.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/limits.h"

namespace vesper::sim {

namespace {

bool is_learner(const raft::Member& member) {
  return member.standing == raft::Standing::kLearner;
}

// Whether a member with the id `owner` may have these URLs.
bool are_free(const MemberModel& model, const raft::Urls& urls, NodeId owner) {
  const auto has_one = [&](const raft::Member& each) {
    const raft::Urls own = each.peer_urls();
    return each.id != owner && std::ranges::find_first_of(own, urls) != own.end();
  };
  return !urls.empty() && raft::check_urls(urls).ok() &&
         std::ranges::none_of(model.members, has_one);
}

void place(MemberModel& model, NodeId id, const raft::Urls& urls) {
  std::ranges::find(model.members, id, &raft::Member::id)->set_peer_urls(urls);
}

std::string member_text(const raft::Member* member) {
  if (member == nullptr) return "no member";
  return fmt::format(
      "{}{} at [{}] with directory {:x} and profile {}[{}]", raft::standing_name(member->standing),
      member->becomes_voter ? " until it has caught up" : "", raft::joined(member->peer_urls()),
      member->incarnation.value(), member->profile.name, raft::joined(member->profile.client_urls));
}

}  // namespace

const raft::Member* MemberModel::find(NodeId id) const {
  const auto found = std::ranges::find(members, id, &raft::Member::id);
  return found == members.end() ? nullptr : &*found;
}

std::optional<raft::Replacement> MemberModel::replacement() const {
  for (const raft::Member& lost : members) {
    for (const raft::Member& later : members) {
      if (lost.id < later.id && !lost.address.empty() && lost.address == later.address)
        return raft::Replacement{lost.id, later.id};
    }
  }
  return std::nullopt;
}

std::optional<MemberModel> MemberModel::with_learner(const raft::Urls& urls,
                                                     bool becomes_voter) const {
  if (members.size() == limits::kNodes || !are_free(*this, urls, next_id)) return std::nullopt;
  MemberModel next{members, next_id.next()};
  next.members.push_back(
      {.id = next_id, .standing = raft::Standing::kLearner, .becomes_voter = becomes_voter});
  place(next, next_id, urls);
  return next;
}

std::optional<MemberModel> MemberModel::with_urls(NodeId id, const raft::Urls& urls) const {
  const std::optional<raft::Replacement> running = replacement();
  if (find(id) == nullptr || !are_free(*this, urls, id) ||
      (running && (running->lost == id || running->substitute == id)))
    return std::nullopt;
  MemberModel next = *this;
  place(next, id, urls);
  return next;
}

// The substitute inherits the standing: it becomes a voter only if the lost member was one, or was
// to become one. A lost voter stays until then, at the substitute's URLs.
std::optional<MemberModel> MemberModel::with_substitute(NodeId lost, const std::string& url) const {
  const raft::Member* const old = find(lost);
  if (old == nullptr || !old->has_joined()) return std::nullopt;
  const std::optional<raft::Replacement> running = replacement();
  if (running && (running->substitute != lost || !is_learner(*old))) return std::nullopt;
  const raft::Urls urls = old->has_peer_url(url) ? old->peer_urls() : raft::Urls{url};
  const NodeId holder = running ? running->lost : lost;

  MemberModel vacated = *this;
  place(vacated, holder, {});
  if (is_learner(*old))
    std::erase_if(vacated.members, [lost](const raft::Member& each) { return each.id == lost; });
  auto next = vacated.with_learner(urls, !is_learner(*old) || old->becomes_voter);
  if (next && next->find(holder) != nullptr) place(*next, holder, urls);
  return next;
}

std::optional<MemberModel> MemberModel::with_change(
    const raft::Configuration::Change& change) const {
  const auto is_member = [this](NodeId id) { return find(id) != nullptr; };
  const auto may_promote = [&](NodeId id) {
    return is_member(id) && is_learner(*find(id)) && find(id)->has_joined() &&
           !raft::has(change.remove, id);
  };
  if (change.promote.size() + change.remove.size() == 0 ||
      !std::ranges::all_of(change.promote, may_promote) ||
      !std::ranges::all_of(change.remove, is_member))
    return std::nullopt;

  MemberModel next{{}, next_id};
  for (raft::Member each : members) {
    if (raft::has(change.promote, each.id)) {
      each.standing = raft::Standing::kIncoming;
      each.becomes_voter = false;
    } else if (raft::has(change.remove, each.id)) {
      if (is_learner(each)) continue;
      each.standing = raft::Standing::kOutgoing;
    }
    next.members.push_back(std::move(each));
  }
  return next;
}

MemberModel MemberModel::settled() const {
  MemberModel next{{}, next_id};
  for (raft::Member each : members) {
    if (each.standing == raft::Standing::kOutgoing) continue;
    if (each.standing == raft::Standing::kIncoming) each.standing = raft::Standing::kVoter;
    next.members.push_back(std::move(each));
  }
  return next;
}

std::string difference(const MemberModel& before, const MemberModel& after) {
  std::vector<std::string> parts;
  for (NodeId id; id < std::max(before.next_id, after.next_id); id = id.next()) {
    const std::string was = member_text(before.find(id));
    const std::string is = member_text(after.find(id));
    if (was != is) parts.push_back(fmt::format("{} was {}, and is {}", name_of(id), was, is));
  }
  if (before.next_id != after.next_id) parts.push_back("the next id is " + name_of(after.next_id));
  return fmt::format("{}", fmt::join(parts, "; "));
}

}  // namespace vesper::sim
