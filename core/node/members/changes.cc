#include "core/node/members/changes.h"

#include "core/raft/peer_view.h"
#include "core/raft/raft.h"

namespace vesper::node::changes {

namespace {

raft::Configuration with_addresses(raft::Configuration members, const Addresses& addresses) {
  members.fill_addresses(addresses);
  return members;
}

Result<LogPosition> propose(raft::Raft& raft, Instant now, Result<raft::Configuration> next) {
  if (!next.ok()) return next.error();
  return raft.propose_configuration(now, std::move(next.value()));
}

// Nobody reaches the member until it runs at its new address, and that address may be wrong.
Status may_move(const raft::Raft& raft, NodeId id, Instant now) {
  const std::vector<raft::Member>& members = raft.configuration().members();
  if (members.size() == 1) return {};
  if (!has_quorum(raft.configuration(), [&](std::size_t i) { return members[i].id != id; })) {
    return Error{ErrorCode::kInvalid,
                 "the cluster has no majority while " + name_of(id) + " moves: add a voter first"};
  }
  if (id == raft.id()) {
    return Error{ErrorCode::kInvalid,
                 name_of(id) + " is the leader: stop it, or move the leader first"};
  }
  const auto stays = [&](std::size_t i) {
    return members[i].id != id && has_answered(raft, members[i].id, now);
  };
  if (has_quorum(raft.configuration(), stays)) return {};
  return Error{ErrorCode::kUnavailable,
               "without " + name_of(id) + ", no majority has answered recently"};
}

Result<raft::Configuration> plan_at(const raft::Raft& raft, const Change& change, Instant now) {
  VESPER_TRY(raft.may_change_members());
  auto next = raft.configuration().with_change(change);
  if (next.ok()) VESPER_TRY(may_switch_to(raft, next.value(), now));
  return next;
}

}  // namespace

Result<LogPosition> add_learner(raft::Raft& raft, Instant now, std::string_view address,
                                const Addresses& addresses, bool becomes_voter) {
  VESPER_TRY(raft.may_change_members());
  return propose(
      raft, now,
      with_addresses(raft.configuration(), addresses).with_learner(address, becomes_voter));
}

Result<LogPosition> move_member(raft::Raft& raft, Instant now, NodeId id, std::string_view address,
                                const Addresses& addresses) {
  VESPER_TRY(raft.may_change_members());
  const raft::Configuration known = with_addresses(raft.configuration(), addresses);
  auto next = known.with_address(id, address);
  if (!next.ok()) return next.error();
  // A member does not move if it only gains addresses.
  const raft::Urls before = known.find(id)->peer_urls();
  const raft::Member& after = *std::as_const(next.value()).find(id);
  const auto stays = [&](const std::string& url) { return after.has_peer_url(url); };
  if (!before.empty() && !after.more_addresses.empty() && std::ranges::all_of(before, stays))
    return propose(raft, now, std::move(next));
  VESPER_TRY(may_move(raft, id, now));
  return raft.propose_configuration(now, std::move(next.value()), /*absent=*/id);
}

Result<LogPosition> add_substitute(raft::Raft& raft, Instant now, NodeId lost, std::string_view url,
                                   const Addresses& addresses) {
  VESPER_TRY(raft.may_change_members());
  const raft::Configuration& members = raft.configuration();
  const auto wait = [](std::string why) { return Error{ErrorCode::kUnavailable, std::move(why)}; };
  const raft::Member* const member = members.find(lost);
  if (member == nullptr || !member->has_joined())
    return wait(name_of(lost) + " is not a member with a data directory");
  const std::optional<raft::Replacement> running = members.replacement();
  if (running && (running->substitute != lost || members.is_voter(lost)))
    return wait(name_of(running->lost) + " is being replaced, and one replacement runs at a time");
  if (!is_missed(raft, lost, now))
    return wait("the leader has not yet missed " + name_of(lost) + " for an election timeout");
  VESPER_TRY(may_switch_to(raft, members, now));
  return propose(raft, now, with_addresses(members, addresses).with_substitute(lost, url));
}

Result<LogPosition> set_incarnation(raft::Raft& raft, Instant now, NodeId learner,
                                    Incarnation incarnation) {
  VESPER_TRY(raft.may_change_members());
  return propose(raft, now, raft.configuration().with_incarnation(learner, incarnation));
}

Result<LogPosition> change_members(raft::Raft& raft, Instant now, const Change& change,
                                   const Addresses& addresses) {
  auto next = plan_at(raft, change, now);
  if (next.ok()) next.value().fill_addresses(addresses);
  return propose(raft, now, std::move(next));
}

Result<raft::Configuration> plan_change(const raft::Raft& raft, const Change& change) {
  return plan_at(raft, change, raft.now());
}

bool is_missed(const raft::Raft& raft, NodeId member, Instant now) {
  const raft::Progress& progress = *progress_of(std::get<raft::Leader>(raft.role()), member);
  return member != raft.id() && !raft::PeerView(raft.config(), now)
                                     .is_heard(progress, raft::Silence::kOverLongestElection);
}

}  // namespace vesper::node::changes
