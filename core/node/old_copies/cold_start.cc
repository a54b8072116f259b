#include "core/node/old_copies/cold_start.h"

#include <algorithm>
#include <iterator>

#include "core/node/api/policy.h"

namespace vesper::node {

namespace {

// A member that hears no initial member calls five times a second. This time is shorter than the
// default election timeout, so it does not delay members that start together.
constexpr Duration kTimeForCalls = Duration::milliseconds(250);

// The end of the log that the message would help to elect, if any. A candidate that a leader has
// asked to take over is not held up.
std::optional<LogPosition> log_helped_by(const raft::Message& message, LogPosition own) {
  if (const auto* request = std::get_if<raft::PreVoteRequest>(&message.body))
    return request->last_log;
  if (const auto* request = std::get_if<raft::VoteRequest>(&message.body))
    return request->by_transfer ? std::nullopt : std::optional(request->last_log);
  const auto* reply = std::get_if<raft::PreVoteReply>(&message.body);
  return reply != nullptr && reply->granted ? std::optional(own) : std::nullopt;
}

}  // namespace

ColdStart::ColdStart(const Inputs& inputs, Duration wait, Instant now)
    : in_(inputs),
      wait_(wait),
      listens_until_(now + std::min(wait, kTimeForCalls)),
      silent_until_(now + wait),
      ends_at_(silent_until_),
      ask_at_(wait > Duration() ? now : Instant::never()) {}

void ColdStart::note_caller(NodeId caller, Instant now) {
  if (caller < in_.raft.configuration().next_id() || callers_.size() == limits::kNodes) return;
  if (callers_.insert(caller).second) ask_at_ = now;
}

std::vector<NodeId> ColdStart::unheard() const {
  std::set<NodeId> all = callers_;
  for (const raft::Member& each : in_.raft.configuration().members()) all.insert(each.id);
  all.erase(in_.raft.id());
  std::vector<NodeId> left;
  std::ranges::set_difference(all, heard_, std::back_inserter(left));
  return left;
}

bool ColdStart::has_heard_enough(Instant now) const {
  return has_heard_of_leader_ || (now >= listens_until_ && unheard().empty());
}

void ColdStart::on_last_entry(NodeId from, const LastEntry& last, Instant now) {
  if (last.asks) askers_.insert(from);
  if (!is_waiting(now)) return;
  heard_.insert(from);
  has_heard_of_leader_ = has_heard_of_leader_ || (last.has_had_leader && last.may_lead);
  if (!last.may_lead || last.position <= in_.raft.log().last()) return;
  // The sender may have just started. It then waits for silent voters itself, and campaigns only at
  // its next timeout. The second timeout covers the election.
  if (!newest_) ends_at_ = now + wait_ + in_.raft.config().election_timeout_max * 2;
  newest_ = std::max(newest_.value_or(LogPosition()), last.position);
}

bool ColdStart::is_premature(const raft::Message& message, Instant now) const {
  if (!is_waiting(now)) return false;
  const LogPosition own = in_.raft.log().last();
  const std::optional<LogPosition> helped = log_helped_by(message, own);
  // Raft itself refuses an older log, and a second vote in one term.
  const bool has_voted = message.term == in_.raft.term() && in_.raft.hard_state().vote;
  if (!helped || *helped < own || has_voted) return false;
  const bool has_waited = has_heard_enough(now) || now >= silent_until_;
  return !has_waited || *helped < newest_.value_or(own);
}

bool ColdStart::admits(const raft::Message& message, Instant now) {
  note_leader();
  if (!is_premature(message, now)) return true;
  kept_[message.from] = {message, now + in_.raft.config().election_timeout_min / 2};
  return false;
}

// Old messages are dropped, because two candidates that both got their pre-votes at the end of the
// wait would split the vote.
std::vector<raft::Message> ColdStart::release(Instant now) {
  std::vector<raft::Message> released;
  std::erase_if(kept_, [&](const auto& each) {
    const Kept& kept = each.second;
    if (now >= kept.until) return true;
    if (is_premature(kept.message, now)) return false;
    released.push_back(kept.message);
    return true;
  });
  return released;
}

LastEntry ColdStart::own_last_entry(bool asks) const {
  const raft::Raft& raft = in_.raft;
  return {.position = raft.log().last(),
          .may_lead = !raft.doubt() && raft.configuration().is_voter(raft.id()),
          .has_had_leader = has_had_leader_,
          .asks = asks};
}

void ColdStart::run_turn(bool may_ask, Instant now) {
  note_leader();
  for (const NodeId asker : askers_) in_.peers.send_frame(asker, own_last_entry(false));
  askers_.clear();
  if (now < ask_at_) return;
  if (!is_waiting(now) || has_heard_enough(now)) {
    ask_at_ = Instant::never();
    return;
  }
  ask_at_ = now + policy::kMemberRepeat.in(in_.raft.config());
  if (!may_ask) return;
  for (const NodeId each : unheard()) in_.peers.send_frame(each, own_last_entry(true));
}

void ColdStart::verify() const {
  VESPER_CHECK(askers_.empty());
  VESPER_CHECK(callers_.size() <= limits::kNodes);
  VESPER_CHECK(listens_until_ <= silent_until_);
  VESPER_CHECK(ends_at_ >= silent_until_);
  VESPER_CHECK(ends_at_ <= silent_until_ + wait_ + in_.raft.config().election_timeout_max * 2);
}

}  // namespace vesper::node
