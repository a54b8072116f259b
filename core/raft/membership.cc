// Membership changes (dissertation chapter 4). A configuration is in force on a node as soon as it
// is in the node's log, committed or not, until it is truncated (note_configuration,
// truncate_from). This file is the leader's part. Which configuration to propose is decided outside
// Raft, in core/node/members/changes.h.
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

Result<LogPosition> Raft::propose_configuration(Instant now, Configuration next,
                                                std::optional<NodeId> absent) {
  now_ = std::max(now_, now);
  VESPER_TRY(may_change_members());
  if (next.is_joint()) VESPER_TRY(may_switch_to(*this, next, now_));
  if (absent)
    progress_of(std::get<Leader>(role_), *absent)->moves_until =
        now_ + config_.election_timeout_min;
  return append_configuration(std::move(next));
}

Round Raft::begin_heartbeat_round() {
  send_heartbeats();
  return std::get<Leader>(role_).last_round;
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
  become_follower({RoleCause::kRemoved});
}

}  // namespace vesper::raft
