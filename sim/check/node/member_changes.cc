#include "sim/check/node/member_changes.h"

#include <algorithm>

#include "core/node/api/policy.h"
#include "core/node/members/own_line.h"
#include "core/raft/raft.h"

namespace vesper::sim {

MemberChanges::MemberChanges(const node::Node& node, const Contacts& contacts,
                             Violations& violations)
    : node_(node), contacts_(contacts), violations_(violations), first_new_id_(config_.id.next()) {
  announced_[{config_.id, node.view().incarnation}] = {config_.profile};
  if (const raft::Raft* const raft = node.raft())
    first_new_id_ = std::max(first_new_id_, raft->configurations().at(raft->commit()).next_id());
}

void MemberChanges::on_frame(const node::Frame& frame) {
  std::vector<raft::Profile>& profiles = announced_[{frame.from, frame.incarnation}];
  const auto* const publish = std::get_if<node::Publish>(&frame.body);
  if (publish != nullptr && std::ranges::count(profiles, publish->profile) == 0)
    profiles.push_back(publish->profile);
}

void MemberChanges::on_sample(Instant now) {
  const raft::Raft& raft = *node_.raft();
  if (!settled_at_ && raft.configurations().latest_index() <= raft.commit()) settled_at_ = now;
}

// --- Requests ---

std::optional<MemberModel> MemberChanges::outcome_of(const Asked& asked,
                                                     const MemberModel& before) {
  if (const auto* add = std::get_if<node::AddMember>(&asked.request))
    return before.with_learner(raft::split_urls(asked.address), add->becomes_voter);
  if (const auto* move = std::get_if<node::MoveMember>(&asked.request))
    return before.with_urls(move->id, raft::split_urls(asked.address));
  if (const auto* change = std::get_if<node::ChangeMembers>(&asked.request))
    return before.with_change(change->change);
  const auto& replace = std::get<node::ReplaceMember>(asked.request);
  if (!replace.has_credentials) return std::nullopt;
  return before.with_substitute(replace.lost, asked.address);
}

void MemberChanges::on_request(RequestId id, const node::Request& request) {
  using namespace node;
  if (!is_any_of<AddMember, MoveMember, ChangeMembers, ReplaceMember>(request)) return;
  Asked asked{.request = request,
              .at = node_.now(),
              .configuration = node_.raft()->configurations().latest_index()};
  if (const auto* add = std::get_if<AddMember>(&request)) asked.address = add->address;
  if (const auto* move = std::get_if<MoveMember>(&request)) asked.address = move->address;
  if (const auto* replace = std::get_if<ReplaceMember>(&request)) asked.address = replace->url;
  asked.is_owed = is_free() && is_owed(asked);
  open_.emplace(id, std::move(asked));
}

// Whether the node leads, and is busy with no other change and no transfer.
bool MemberChanges::is_free() const {
  const raft::Raft& raft = *node_.raft();
  return open_.empty() && raft.is_leader() && !raft::transfer_target(raft) &&
         raft.term() == contacts_.led() && raft.log().term_at(raft.commit()) == raft.term() &&
         raft.configurations().latest_index() <= raft.commit() &&
         !raft.configuration().is_joint() && raft.configuration().is_voter(config_.id);
}

// Each member that was added during this life may have made a backoff longer.
bool MemberChanges::may_back_off() const {
  using namespace node::policy;
  const Duration longest = config_.raft.waits.of(kLongestReplacementBackoff);
  Duration backoff;
  for (NodeId id = first_new_id_; id < node_.raft()->configuration().next_id(); id = id.next()) {
    backoff = std::clamp(backoff * kReplacementBackoffFactor,
                         config_.raft.waits.of(kFirstReplacementBackoff), longest);
  }
  return node_.now() - settled_at_.value_or(node_.now()) < backoff;
}

// Whether a free leader must begin the change. The invariants `promotion` and `upkeep` say when a
// learner has caught up.
bool MemberChanges::is_owed(const Asked& asked) const {
  MemberModel before = MemberModel::of(node_.raft()->configuration());
  if (before.members.front().address.empty() && config_.profile.is_named())
    return false;  // the leader first records the URLs of the initial members
  if (before.members.size() == 1 && std::ranges::any_of(config_.addresses, node::is_wildcard_url))
    return false;  // no peer can tell the leader its address
  for (raft::Member& each : before.members) {
    if (each.address.empty() && each.id.value() < config_.addresses.size())
      each.address = config_.addresses[each.id.value()];
  }
  const std::optional<MemberModel> after = outcome_of(asked, before);
  if (!after) return false;
  if (node::is_any_of<node::AddMember>(asked.request)) return true;

  // An answer of a member that has just moved may come from its old address.
  const Duration election = config_.raft.election_timeout_min;
  const Instant since =
      moved_at_ ? std::max(asked.at - election, *moved_at_ + election) : asked.at - election;
  const auto* const move = std::get_if<node::MoveMember>(&asked.request);
  const auto answers = [&](NodeId id) {
    return (move == nullptr || move->id != id) && contacts_.must_have_answered(id, since);
  };
  if (!after->has_quorum(answers)) return false;
  if (move != nullptr) return move->id != config_.id;
  if (const auto* change = std::get_if<node::ChangeMembers>(&asked.request))
    return change->change.promote.empty();
  const NodeId lost = std::get<node::ReplaceMember>(asked.request).lost;
  return !contacts_.may_have_heard(lost, asked.at - config_.raft.election_timeout_max) &&
         !may_back_off();
}

void MemberChanges::on_answer(RequestId id, const node::Answer& answer) {
  if (open_.empty()) return;
  const auto found = open_.extract(id);
  if (!found) return;
  const Asked& asked = found.mapped();
  const auto report = [&](const char* invariant, const std::string& what) {
    violations_.report(invariant, name_of(config_.id) + what,
                       {.nodes = {config_.id}, .witnesses = {{id, "asks for the change"}}});
  };
  if (const auto* done = std::get_if<node::MembersChanged>(&answer)) {
    if (!asked.is_appended || done->added != asked.added)
      report("membership", " reports a change of the members, but has made another one, or none");
    return;
  }
  const auto* const refusal = std::get_if<node::Impossible>(&answer);
  if (refusal == nullptr) return;
  if (asked.is_sole_cause)
    report("membership", " has made a change of the members, but refuses it: " + refusal->why);
  // Obstacles may also arise while a request waits.
  if (asked.is_owed && asked.at == node_.now() && is_free() &&
      asked.configuration == node_.raft()->configurations().latest_index())
    report("refusal", " refuses a change of the members for no true reason: " + refusal->why);
}

// --- Entries ---

// A leader may be deposed before the Ready that has its last entries, and a later leader may send
// the same entries back.
void MemberChanges::on_ready(const raft::Ready& ready) {
  for (const raft::Entry& entry : ready.entries) {
    if (entry.term() != contacts_.led() || entry.position() <= judged_) continue;
    judged_ = entry.position();
    if (entry.kind() == raft::EntryKind::kConfiguration) judge_entry(entry);
  }
}

void MemberChanges::judge_entry(const raft::Entry& entry) {
  const raft::Configuration& previous = node_.raft()->configurations().at(entry.index().previous());
  const MemberModel before = MemberModel::of(previous);
  const MemberModel after = MemberModel::of(raft::Configuration::decode(entry.payload()).value());
  const auto require = [&](bool holds, const char* otherwise) {
    if (holds) return;
    violations_.blame({config_.id, entry.index()}, "membership", " appends entry {}, {}: {}",
                      entry.index().value(), otherwise, difference(before, after));
  };
  require(std::ranges::none_of(after.members, node::is_wildcard_url, &raft::Member::address),
          "which records an address that no peer dials");
  if (before != before.settled())
    return require(after == before.settled(), "which does not just end the joint configuration");

  const MemberModel known = with_news(before, after);
  const bool is_own = after == known || is_automatic(known, after);
  std::vector<Asked*> causes;
  for (auto& [id, asked] : open_) {
    if (outcome_of(asked, known) == after) causes.push_back(&asked);
  }
  require(is_own || !causes.empty(), "for which it has no cause");
  require(keeps_quorum(known, after), "after which no quorum is known to answer");
  // A voter that was heard a moment ago may be gone. So the leader asks again after the request.
  const auto is_confirmed = [&](const Asked* each) {
    return after.settled().has_quorum(
        [&](NodeId id) { return contacts_.may_have_answered(id, each->at); });
  };
  require(is_own || after == after.settled() || std::ranges::any_of(causes, is_confirmed),
          "although no quorum of the new voters has answered since the request");
  for (Asked* const each : causes) {
    each->is_appended = true;
    each->is_sole_cause = !is_own && causes.size() == 1;
    if (after.next_id != before.next_id) each->added = before.next_id;
    if (node::is_any_of<node::MoveMember>(each->request)) moved_at_ = node_.now();
  }
}

// Returns `before` with those facts of `after` that a leader may record in any configuration.
MemberModel MemberChanges::with_news(MemberModel before, const MemberModel& after) const {
  const std::vector<node::InitialMember>& initial = config_.initial_cluster.members();
  for (raft::Member& each : before.members) {
    const raft::Member* const next = after.find(each.id);
    const std::size_t id = each.id.value();
    if (next == nullptr) continue;
    if (each.address.empty() && id < initial.size() && next->peer_urls() == initial[id].peer_urls) {
      each.set_peer_urls(initial[id].peer_urls);
      if (!each.profile.is_named() && next->profile.is_named())
        each.profile.name = initial[id].name;
    }
    if (each.address.empty() && id < config_.addresses.size() && !next->address.empty()) {
      const std::string& line = config_.addresses[id];
      each.address = node::is_wildcard_url(line) ? next->address : line;
    }

    const auto announced = announced_.find({each.id, next->incarnation});
    if (announced == announced_.end()) continue;
    if (each.incarnation == Incarnation()) each.incarnation = next->incarnation;
    if (std::ranges::count(announced->second, next->profile) > 0) each.profile = next->profile;
  }
  return before;
}

// Whether the leader may make this change although nobody asks for it.
bool MemberChanges::is_automatic(const MemberModel& before, const MemberModel& after) const {
  const std::optional<raft::Replacement> running = before.replacement();
  for (const raft::Member& each : before.members) {
    if (each.becomes_voter && (!running || running->substitute != each.id) &&
        before.with_change({.promote = {each.id}}) == after)
      return true;
  }
  if (!running) return false;

  // The leader decides first, and then waits up to a request's timeout for a quorum's consent.
  const Instant decided = contacts_.last_turn() - config_.request_timeout;
  const auto [lost, substitute] = *running;
  raft::Configuration::Change completion{.remove = {lost}};
  if (before.find(substitute)->standing == raft::Standing::kLearner)
    completion.promote = {substitute};
  if (before.with_change(completion) == after) return contacts_.may_have_missed(lost, decided);
  return before.with_change({.remove = {substitute}}) == after &&
         contacts_.may_have_missed(substitute, decided) &&
         contacts_.may_have_answered(lost, decided - config_.raft.election_timeout_max);
}

// A change of the voters needs an answering quorum of the old and of the new voters. A member that
// leaves an address does not count until it runs at the new one, unless it is the only member.
bool MemberChanges::keeps_quorum(const MemberModel& before, const MemberModel& after) const {
  const auto moves = [&](const raft::Member& each) {
    const raft::Member* const next = after.find(each.id);
    const auto is_left = [&](const std::string& url) { return !next->has_peer_url(url); };
    return next != nullptr && before.members.size() > 1 && after.next_id == before.next_id &&
           std::ranges::any_of(each.peer_urls(), is_left);
  };
  if (after == after.settled() && std::ranges::none_of(before.members, moves)) return true;
  const Instant since = contacts_.last_turn() - config_.raft.election_timeout_min;
  return after.has_quorum([&](NodeId id) {
    const raft::Member* const was = before.find(id);
    return was != nullptr && !moves(*was) && contacts_.may_have_answered(id, since);
  });
}

}  // namespace vesper::sim
