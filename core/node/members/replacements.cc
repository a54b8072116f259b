#include "core/node/members/replacements.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/node/api/policy.h"
#include "core/node/members/changes.h"

namespace vesper::node {

namespace {

// How long a refusal is reported. An empty node that is still waiting repeats its request within
// this time.
constexpr Duration kRefusalLifetime = Duration::seconds(10);

}  // namespace

void Replacements::follow(Instant now, const raft::Configuration& committed) {
  // A node that restarts or joins replays old configurations. They must not extend a backoff, or be
  // reported as new replacements.
  if (raft_.commit() < index_at_start_ || committed.find(raft_.id()) == nullptr) return;
  move_backoffs(committed);
  for (const raft::Member& member : committed.members()) {
    if (member.id >= next_id_ && member.id > raft_.id()) extend_backoff(now, member);
  }
  next_id_ = committed.next_id();

  const std::optional<raft::Replacement> before = std::exchange(running_, committed.replacement());
  std::erase_if(refusals_, [&](const auto& each) {
    return committed.find(each.first) == nullptr || (running_ && running_->lost == each.first);
  });
  if (before == running_) return;
  using Stage = Replaces::Stage;
  if (before) {
    const bool is_complete =
        committed.find(before->lost) == nullptr && committed.find(before->substitute) != nullptr;
    completed_ += is_complete ? 1 : 0;
    reporter_.emit(Replaces{*before, is_complete ? Stage::kCompleted : Stage::kAbandoned});
  }
  if (running_) reporter_.emit(Replaces{*running_, Stage::kBegun});
}

void Replacements::move_backoffs(const raft::Configuration& committed) {
  for (const auto& [address, backoff] : std::exchange(backoffs_, {})) {
    if (const raft::Member* const newest = committed.find(backoff.newest))
      backoffs_[newest->address] = backoff;
    else if (std::ranges::count(committed.members(), address, &raft::Member::address) > 0)
      backoffs_.try_emplace(address, backoff);
  }
}

void Replacements::extend_backoff(Instant now, const raft::Member& added) {
  const WaitScales& waits = raft_.config().waits;
  const Duration longest = waits.of(policy::kLongestReplacementBackoff);
  Backoff& backoff = backoffs_[added.address];
  const bool is_recent = backoff.length != Duration() && now - backoff.since < longest * 2;
  backoff = {added.id, now,
             is_recent ? std::min(backoff.length * policy::kReplacementBackoffFactor, longest)
                       : waits.of(policy::kFirstReplacementBackoff)};
}

Status Replacements::check_backoff(Instant now, const raft::Member& lost) const {
  const auto found = backoffs_.find(lost.address);
  if (found == backoffs_.end() || now - found->second.since >= found->second.length) return {};
  return Error{ErrorCode::kUnavailable,
               fmt::format("{} was added less than {} s ago, and has already lost its data",
                           name_of(lost.id),
                           (found->second.length.nanoseconds() + 999'999'999) / 1'000'000'000)};
}

void Replacements::note_refusal(Instant now, NodeId lost, std::string why) {
  if (raft_.configuration().find(lost) != nullptr) refusals_[lost] = {now, std::move(why)};
}

void Replacements::forget_old_refusals(Instant now) {
  std::erase_if(refusals_,
                [now](const auto& each) { return now - each.second.at > kRefusalLifetime; });
}

std::optional<raft::Configuration::Change> Replacements::final_change(
    raft::Replacement replacement) const {
  const auto [lost, substitute] = replacement;
  if (changes::is_missed(raft_, lost, raft_.now())) {
    raft::Configuration::Change change{.remove = {lost}};
    // An operator may have promoted the substitute already.
    if (!raft_.configuration().is_voter(substitute)) change.promote = {substitute};
    return change;
  }
  // The leader has heard from the lost member, but that frame may have been delayed. The member
  // counts as back only once it has stored the latest configuration.
  const bool is_back = progress_of(std::get<raft::Leader>(raft_.role()), lost)->match() >=
                       raft_.configurations().latest_index();
  if (!is_back || !changes::is_missed(raft_, substitute, raft_.now())) return std::nullopt;
  return raft::Configuration::Change{.remove = {substitute}};
}

ReplacementReport Replacements::report() const {
  ReplacementReport report{.running = running_, .completed = completed_};
  for (const auto& [lost, refused] : refusals_) report.waiting.emplace(lost, refused.why);
  return report;
}

void Replacements::verify() const {
  VESPER_CHECK(backoffs_.size() <= limits::kNodes);
  VESPER_CHECK(!running_ ||
               (running_->lost < running_->substitute && running_->substitute < next_id_));
  for (const auto& [address, backoff] : backoffs_)
    VESPER_CHECK(backoff.length <= raft_.config().waits.of(policy::kLongestReplacementBackoff));
}

}  // namespace vesper::node
