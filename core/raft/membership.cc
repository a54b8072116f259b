// Membership changes (dissertation chapter 4). A configuration is in force on a node as soon as it
// is in the node's log, committed or not, until it is truncated (note_configuration,
// truncate_from). This file is the leader's part.
//
//   - A new server joins as a learner and counts in no majority before it has caught up (4.2.1).
//   - Voters change by joint consensus (4.3): both majorities must agree until the joint
//     configuration is committed; then the leader appends the new voters alone.
//   - One change at a time, and only after an entry of the leader's own term is committed.
//     Otherwise two leaders could each count a majority of a configuration that the other does not
//     know (the bug found in single-server changes in 2015).
//   - A leader that is not in the new configuration leads until that is committed, without counting
//     itself, then hands over and steps down (4.2.2).
//   - A removed node no longer hears the leader and campaigns. The others ignore it while they hear
//     a leader (4.2.3: must_ignore_vote_request), and pre-votes raise no term.
#include "core/raft/raft.h"

#include "core/raft/peer_view.h"

namespace vesper::raft {

const Progress* progress_of(const Leader& leader, NodeId member) {
  const auto at = std::lower_bound(
      leader.progress.begin(), leader.progress.end(), member,
      [](const Progress& progress, NodeId wanted) { return progress.member() < wanted; });
  return at == leader.progress.end() || at->member() != member ? nullptr : &*at;
}

Progress* progress_of(Leader& leader, NodeId member) {
  return const_cast<Progress*>(progress_of(std::as_const(leader), member));
}

// --- In the log ---

void Raft::note_configuration(const Entry& entry) {
  if (entry.kind() != EntryKind::kConfiguration) return;
  // Cannot fail: Entry::decode has checked every entry from a peer or the disk.
  configurations_.append(entry.index(), Configuration::decode(entry.payload()).value());
}

// --- Changes ---

Result<LogPosition> Raft::add_learner(Instant now, std::string_view address,
                                      const std::vector<std::string>& addresses,
                                      bool becomes_voter) {
  now_ = std::max(now_, now);
  VESPER_TRY(may_change_members());
  Configuration known = configuration();
  known.fill_addresses(addresses);
  auto next = known.with_learner(address, becomes_voter);
  if (!next.ok()) return next.error();
  return append_configuration(std::move(next.value()));
}

Result<LogPosition> Raft::move_member(Instant now, NodeId id, std::string_view address,
                                      const std::vector<std::string>& addresses) {
  now_ = std::max(now_, now);
  VESPER_TRY(may_change_members());
  Configuration known = configuration();
  known.fill_addresses(addresses);
  auto next = known.with_address(id, address);
  if (!next.ok()) return next.error();
  // It does not move if it only gains addresses.
  const Urls before = std::as_const(known).find(id)->peer_urls();
  const Member& after = *std::as_const(next.value()).find(id);
  const auto stays = [&](const std::string& url) { return after.has_peer_url(url); };
  if (!before.empty() && !after.more_addresses.empty() && std::ranges::all_of(before, stays))
    return append_configuration(std::move(next.value()));
  VESPER_TRY(may_move(id));
  progress_of(std::get<Leader>(role_), id)->moves_until = now_ + config_.election_timeout_min;
  return append_configuration(std::move(next.value()));
}

Result<LogPosition> Raft::add_substitute(Instant now, NodeId lost, std::string_view url,
                                         const std::vector<std::string>& addresses) {
  now_ = std::max(now_, now);
  VESPER_TRY(may_change_members());
  const auto wait = [](std::string why) { return Error{ErrorCode::kUnavailable, std::move(why)}; };
  const Member* const member = configuration().find(lost);
  if (member == nullptr || !member->has_joined())
    return wait(name_of(lost) + " is not a member with a data directory");
  const std::optional<Replacement> running = configuration().replacement();
  if (running && (running->substitute != lost || configuration().is_voter(lost)))
    return wait(name_of(running->lost) + " is being replaced, and one replacement runs at a time");
  if (!is_silent(lost))
    return wait("the leader has not yet missed " + name_of(lost) + " for an election timeout");
  VESPER_TRY(can_commit_by(configuration()));
  Configuration known = configuration();
  known.fill_addresses(addresses);
  auto next = known.with_substitute(lost, url);
  if (!next.ok()) return next.error();
  return append_configuration(std::move(next.value()));
}

bool Raft::is_silent(NodeId member) const {
  const Progress& progress = *progress_of(std::get<Leader>(role_), member);
  return member != config_.id &&
         !PeerView(config_, now_).is_heard(progress, Silence::kOverLongestElection);
}

Result<LogPosition> Raft::set_incarnation(Instant now, NodeId learner, Incarnation incarnation) {
  now_ = std::max(now_, now);
  VESPER_TRY(may_change_members());
  auto next = configuration().with_incarnation(learner, incarnation);
  if (!next.ok()) return next.error();
  return append_configuration(std::move(next.value()));
}

Result<LogPosition> Raft::change_members(Instant now, const Configuration::Change& change,
                                         const std::vector<std::string>& addresses) {
  now_ = std::max(now_, now);
  auto next = plan_change(change);
  if (!next.ok()) return next.error();
  next.value().fill_addresses(addresses);
  return append_configuration(std::move(next.value()));
}

Result<Configuration> Raft::plan_change(const Configuration::Change& change) const {
  VESPER_TRY(may_change_members());
  auto next = configuration().with_change(change);
  if (!next.ok()) return next.error();
  VESPER_TRY(may_promote(change.promote));
  VESPER_TRY(can_commit_by(next.value()));
  return next;
}

Round Raft::begin_heartbeat_round() {
  send_heartbeats();
  return std::get<Leader>(role_).last_round;
}

bool Raft::is_confirmed_by(const Configuration& members, Round round, Index held) const {
  return has_quorum(members, [&](std::size_t i) {
    const NodeId member = members.members()[i].id;
    const Progress* const progress = progress_of(std::get<Leader>(role_), member);
    return member == id() || (progress->acked_round >= round && progress->match() >= held);
  });
}

void Raft::describe_members(Instant now, Configuration next) {
  now_ = std::max(now_, now);
  VESPER_CHECK(may_change_members().ok());
  VESPER_CHECK(!next.is_joint() && next.members().size() == configuration().members().size());
  append_configuration(std::move(next));
}

Status Raft::may_change_members() const {
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return Error{ErrorCode::kUnavailable, "this node is not the leader"};
  if (leader->transfer) {
    return Error{ErrorCode::kUnavailable, "leadership is being handed over"};
  }
  // As in propose. It may have committed its own removal in this turn.
  if (!configuration().is_voter(config_.id)) {
    return Error{ErrorCode::kUnavailable, "this leader is not a voter and is about to hand over"};
  }
  if (commit_ < leader->first_of_term) {
    return Error{ErrorCode::kUnavailable, "this leader has not committed an entry of its term yet"};
  }
  if (configuration().is_joint() || configurations_.latest_index() > commit_) {
    return Error{ErrorCode::kUnavailable, "another membership change is in progress"};
  }
  return {};
}

// "If the last round lasts less than an election timeout, then the leader adds the new server to
// the cluster, under the assumption that there are not enough unreplicated entries to create a
// significant availability gap" (dissertation section 4.2.1).
void Raft::follow_catch_up(Progress& progress) {
  Progress::CatchUp& round = progress.catch_up;
  if (round.target) {
    if (progress.match() < *round.target) return;
    round.is_fast = now_ - round.began <= config_.election_timeout_min;
    round.target.reset();
  }
  if (progress.match() < log_.last_index()) {
    begin_round(progress);
  } else {
    round.is_fast = true;
  }
}

void Raft::begin_round(Progress& progress) {
  progress.catch_up.target = log_.last_index();
  progress.catch_up.began = now_;
}

// "The leader aborts the change if the new server is unavailable or is so slow that it will never
// catch up" (same section); here the leader does not start it.
Status Raft::may_promote(const std::vector<NodeId>& learners) const {
  for (const NodeId id : learners) {
    const Progress* const progress = progress_of(std::get<Leader>(role_), id);
    VESPER_CHECK(progress != nullptr);
    if (progress->is_moving()) return Error{ErrorCode::kUnavailable, name_of(id) + " is moving"};
    if (!progress->is_intact()) {
      return Error{ErrorCode::kUnavailable, name_of(id) + " lost a part of its log"};
    }
    if (!PeerView(config_, now_).is_heard(*progress, Silence::kElection)) {
      return Error{ErrorCode::kUnavailable, name_of(id) + " has not answered recently"};
    }
    const Progress::CatchUp& round = progress->catch_up;
    const bool is_late = round.target && now_ - round.began > config_.election_timeout_min;
    if (!round.is_fast || is_late) {
      const std::uint64_t lag = log_.last_index().value() - progress->match().value();
      return Error{ErrorCode::kUnavailable, name_of(id) + " lacks " + std::to_string(lag) +
                                                " entries and has to catch up first"};
    }
  }
  return {};
}

bool Raft::answers(NodeId id) const {
  if (id == config_.id) return true;
  const Progress* const progress = progress_of(std::get<Leader>(role_), id);
  VESPER_CHECK(progress != nullptr);
  if (progress->is_moving()) return false;
  // heard_at alone is not enough: a new leader sets it for all members.
  const bool has_answered = progress->acked_round > Round() || progress->match() > Index();
  return has_answered && PeerView(config_, now_).is_heard(*progress, Silence::kElection);
}

// Nobody reaches the member until it runs at its new address, and that address may be wrong.
Status Raft::may_move(NodeId id) const {
  const std::vector<Member>& members = configuration().members();
  if (members.size() == 1) return {};
  if (!has_quorum(configuration(), [&](std::size_t i) { return members[i].id != id; })) {
    return Error{ErrorCode::kInvalid,
                 "the cluster has no majority while " + name_of(id) + " moves: add a voter first"};
  }
  if (id == config_.id) {
    return Error{ErrorCode::kInvalid,
                 name_of(id) + " is the leader: stop it, or move the leader first"};
  }
  const auto stays = [&](std::size_t i) { return members[i].id != id && answers(members[i].id); };
  if (has_quorum(configuration(), stays)) return {};
  return Error{ErrorCode::kUnavailable,
               "without " + name_of(id) + ", no majority has answered recently"};
}

// If no majority answers, the change would never commit and the cluster would stop.
Status Raft::can_commit_by(const Configuration& next) const {
  std::string silent;
  const auto is_heard = [&](std::size_t i) { return answers(next.members()[i].id); };
  if (has_quorum(next, is_heard)) return {};
  for (std::size_t i = 0; i < next.members().size(); ++i) {
    const Member& member = next.members()[i];
    if (member.standing == Standing::kLearner || is_heard(i)) continue;
    silent += (silent.empty() ? "" : ", ") + name_of(member.id);
  }
  return Error{ErrorCode::kUnavailable,
               "the cluster would stop: it has no majority without these members, which have "
               "not answered recently: " +
                   silent};
}

LogPosition Raft::append_configuration(Configuration configuration) {
  VESPER_CHECK(this->configuration().may_precede(configuration));
  std::vector<std::byte> payload;
  configuration.encode(payload);
  const LogPosition position{term(), log_.last_index().next()};
  append_to_log(Entry::make(position, EntryKind::kConfiguration, payload));
  configurations_.append(position.index, std::move(configuration));
  rebuild_progress();
  // A lease relies on promises by a majority of one configuration, so the leader needs a new one.
  auto& leader = std::get<Leader>(role_);
  leader.sent_rounds.clear();
  leader.lease_until = Instant();
  return position;
}

// Keeps the progress of members that stay.
void Raft::rebuild_progress() {
  auto& leader = std::get<Leader>(role_);
  std::vector<Progress> known = std::move(leader.progress);
  leader.progress.clear();
  for (const Member& member : configuration().members()) {
    const auto at = std::find_if(known.begin(), known.end(),
                                 [&](const Progress& each) { return each.member() == member.id; });
    if (at != known.end()) {
      leader.progress.push_back(std::move(*at));
      continue;
    }
    Progress progress(member.id, log_.last_index().next(), config_.inflight_appends_max);
    progress.heard_at = now_;
    if (member.id == config_.id) progress.set_own_match(durable());
    progress.catch_up = {.target = log_.last_index(), .began = now_};
    leader.progress.push_back(std::move(progress));
  }
}

// Takes the next step of a change once the latest configuration is committed.
void Raft::continue_membership() {
  if (configurations_.latest_index() > commit_) return;
  if (commit_ < std::get<Leader>(role_).first_of_term) return;
  if (configuration().is_joint()) {
    append_configuration(configuration().settled());
    advance_commit();  // the old majority is no longer needed
    return;
  }
  if (configuration().is_voter(config_.id)) return;
  // Dissertation section 4.2.2: "steps down once C_new is committed"; and section 3.10, so that the
  // cluster does not wait for an election timeout.
  if (const auto next = most_caught_up()) send_now(*next, term(), TimeoutNow{});
  become_follower(std::nullopt);
}

}  // namespace vesper::raft
