#include "sim/check/clients/leases.h"

#include <fmt/format.h>
#include <algorithm>

namespace vesper::sim {

void LeaseChecker::promise(Life& life, Instant from, std::int64_t seconds, OperationRef to) const {
  const Duration time = Duration::seconds(seconds) - Duration::microseconds(1);
  const Instant until = from + time / (1'000'000 + fastest_.ppm) * 1'000'000;
  if (until <= life.promised) return;
  life.promised = until;
  life.promised_to = to;
}

void LeaseChecker::check(NodeId node, kv::LeaseId id, const Life& life) {
  if (!life.expired || *life.expired >= life.promised) return;
  violations_.report(
      "lease-time",
      fmt::format(
          "entry {} ends lease {} {} us before the TTL that a grant or a keep-alive has promised",
          life.ended->value(), id, (life.promised - *life.expired).nanoseconds() / 1000),
      {.nodes = {node},
       .entries = {*life.ended},
       .witnesses = {{*life.ended, "ends the lease too early"},
                     {life.promised_to, "is promised more time"},
                     {life.granted, "grants the lease"}}});
}

void LeaseChecker::on_done(Instant at, NodeId node, LogPosition entry,
                           const kv::Operation& operation, bool is_of_client) {
  on_entry(at, entry.term);
  last_write_ = at;
  if (const auto* grant = std::get_if<kv::Grant>(&operation.what)) {
    lives_[grant->lease].push_back(
        {.seconds = grant->seconds, .granted = entry.index, .touched = at});
    promise(lives_[grant->lease].back(), at + jumps_, grant->seconds, entry.index);
  } else if (const auto* revoke = std::get_if<kv::Revoke>(&operation.what)) {
    Life& life = lives_.at(revoke->lease).back();
    life.ended = entry.index;
    if (!is_of_client) {
      life.expired = at + jumps_;
      last_expiry_ = {revoke->lease, life.seconds, at, life.renewed,
                      last_expiry_ ? last_expiry_->earlier + 1 : 0};
    }
    check(node, revoke->lease, life);
  }
}

void LeaseChecker::on_taken(Instant at, RequestId id, node::KeepAlive asked, Index last) {
  asked_[id] = {asked, at + jumps_, last, id};
  if (auto& lives = lives_[asked.lease]; asked.renews && !lives.empty()) lives.back().touched = at;
}

void LeaseChecker::on_answer(Instant at, NodeId node, RequestId id, const node::Answer& answer) {
  const auto found = asked_.extract(id);
  if (!found) return;
  const Asked& asked = found.mapped();
  std::vector<Life>& lives = lives_[asked.what.lease];
  if (asked.what.renews && !lives.empty()) lives.back().touched = at;
  const auto* time = std::get_if<node::LeaseTime>(&answer);
  if (time == nullptr) {
    constexpr std::size_t kKept = 16;
    std::deque<Failed>& failed = failed_[node];
    if (failed.size() == kKept) failed.pop_back();
    return failed.push_front({asked, at + jumps_});
  }
  const auto meant = meant_by(asked, *time);
  if (!meant) {
    const std::string said = time->granted == 0
                                 ? "does not exist"
                                 : fmt::format("has {} of {} s", time->left, time->granted);
    return violations_.report(
        "lease-answer",
        fmt::format("{} says that lease {} {}, which was not true since entry {}", name_of(node),
                    asked.what.lease, said, asked.last.value()),
        {.nodes = {node}, .witnesses = witnesses_of(node, asked, *time)});
  }
  if (meant->size() != 1) return;
  if (asked.what.renews) meant->front()->renewed = at;
  promise(*meant->front(), asked.at, time->left, id);
  check(node, asked.what.lease, *meant->front());
}

std::optional<std::vector<LeaseChecker::Life*>> LeaseChecker::meant_by(const Asked& asked,
                                                                       node::LeaseTime time) {
  std::vector<Life>& lives = lives_[asked.what.lease];
  std::vector<Life*> meant;
  for (auto life = lives.rbegin(); life != lives.rend(); ++life) {
    if (life->ended && *life->ended <= asked.last) break;
    if (life->seconds == time.granted) meant.push_back(&*life);
  }
  const bool has_lived =
      !lives.empty() && !lives.back().ended && lives.back().granted <= asked.last;
  const bool fits = asked.what.renews ? time.left == time.granted : time.left <= time.granted;
  if (!fits || (time.granted == 0 ? has_lived : meant.empty())) return std::nullopt;
  return meant;
}

Witnesses LeaseChecker::witnesses_of(NodeId node, const Asked& asked, node::LeaseTime time) {
  Witnesses all{{asked.id, "gets a wrong answer"}};
  const auto add_state = [&](kv::LeaseId lease) {
    if (lives_[lease].empty()) {
      all.back().role += fmt::format(" (lease {} was never granted)", lease);
    } else if (const Life& life = lives_[lease].back(); life.ended) {
      all.push_back({*life.ended, fmt::format("ends lease {}", lease)});
    } else {
      all.push_back(
          {life.granted, fmt::format("lease {} has a time to live of {} s, and has not ended",
                                     lease, life.seconds)});
    }
  };
  add_state(asked.what.lease);
  for (const Failed& other : failed_[node]) {
    if (other.at < asked.at || !meant_by(other.asked, time)) continue;
    all.push_back(
        {other.asked.id, "failed meanwhile at the same node; the wrong answer fits this one"});
    add_state(other.asked.what.lease);
    break;
  }
  return all;
}

bool LeaseChecker::has_overdue(Instant now) const {
  return std::ranges::any_of(lives_, [&](const auto& each) {
    if (each.second.empty() || each.second.back().ended) return false;
    const Life& life = each.second.back();
    return now - std::max(life.touched, term_began_) > Duration::seconds(life.seconds + 1);
  });
}

bool LeaseChecker::has_abandoned(Instant since) const {
  return std::ranges::any_of(lives_, [&](const auto& each) {
    if (each.second.empty() || each.second.back().ended) return false;
    const Life& life = each.second.back();
    return life.touched <= since && Duration::seconds(life.seconds) <= kLongestAwaited;
  });
}

std::optional<Violation> LeaseChecker::late(Instant calm_since, std::optional<Instant> now) const {
  for (const auto& [id, lives] : lives_) {
    if (lives.empty() || lives.back().ended) continue;
    const Life& life = lives.back();
    const Duration age =
        now.value_or(last_write_) - std::max({life.touched, term_began_, calm_since});
    const Duration time = Duration::seconds(life.seconds);  // may be near the largest Duration
    // With time for a slow clock, and for the end to be committed.
    if (age - time <= time / 4 + Duration::seconds(4)) continue;
    return Violation{
        .invariant = "lease-late",
        .detail = fmt::format("lease {} of {} s has not been renewed for {} ms, and lives", id,
                              life.seconds, age.nanoseconds() / 1'000'000),
        .at = last_write_,
        .evidence = {.entries = {life.granted},
                     .witnesses = {{life.granted, "grants the lease that does not end"},
                                   {life.promised_to, "is promised the latest end"}}}};
  }
  return std::nullopt;
}

}  // namespace vesper::sim
