#include "sim/check/service/locks.h"

namespace vesper::sim {

std::optional<kv::KeyValue> first_candidate(const Facts& facts, const std::string& name,
                                            kv::Revision at) {
  std::optional<kv::KeyValue> first;
  for (const kv::KeyValue& each : facts.model.find({name + '/', name + '0'}, at)) {
    if (!first || each.created < first->created) first = each;
  }
  return first;
}

Witnesses LockChecker::owner_of(const kv::KeyValue& first) const {
  const std::string key(first.key);
  if (winners_.contains(key) && winners_.at(key).created == first.created)
    return {{winners_.at(key).call, "holds the lock"}};
  OperationRef owner = RevisionRef(static_cast<std::uint64_t>(first.created));
  if (campaigns_.contains(key)) owner = campaigns_.at(key);
  return {{owner, "is the first in the queue"}};
}

void LockChecker::on_open(const ClientCall& call) {
  if (call.decoded) on_execute(call.decoded->operation);
  if (const auto* unlock = call.as<service::Unlock>()) released_.emplace(unlock->key, 0);
  if (const auto* resign = call.as<service::Resign>())
    released_.emplace(resign->key, resign->created);
}

void LockChecker::on_execute(const kv::Operation& operation) {
  if (const auto* erase = std::get_if<kv::Delete>(&operation.what))
    deleted_.emplace(erase->keys.key, erase->keys.end);
  if (const auto* all = std::get_if<kv::Transaction>(&operation.what)) {
    for (const kv::Operation& each : all->success) on_execute(each);
    for (const kv::Operation& each : all->failure) on_execute(each);
  }
}

void LockChecker::on_write(const kv::Operation& operation, const kv::Outcome& outcome) {
  if (winners_.empty() || is_any_of<kv::Revoke>(operation.what)) return;
  const kv::Revision before = facts_.calls.state_after(facts_.calls.last().previous()).revision;
  for (const kv::Event& event :
       facts_.model.events({{{}, kv::kNoEnd}, true, true}, before + 1, outcome.revision)) {
    const std::string key(event.key());
    const kv::Revision created = event.previous ? event.previous.fields().created : 0;
    if (!winners_.contains(key) || winners_.at(key).created != created) continue;
    const auto has_key = [&](const auto& range) {
      return range.first <= key && kv::KeyRange{range.first, range.second}.reaches(key);
    };
    if (std::any_of(deleted_.begin(), deleted_.end(), has_key)) continue;
    if (!released_.contains({key, 0}) && !released_.contains({key, created}))
      facts_.report("lock-holder", {},
                    fmt::format("{} takes {} from its holder, who has not let go",
                                kv::describe(operation), key),
                    {{facts_.calls.last(), "deletes the holder's key"},
                     {winners_.at(key).call, "holds the lock, and has not let go"},
                     {own_or(campaigns_, key, {}), "asks again with the same lease"}});
  }
  const auto* guarded = std::get_if<kv::Transaction>(&operation.what);
  if (!guarded || guarded->compares.size() != 1) return;
  const kv::Compare& guard = guarded->compares.front();
  const auto winner = winners_.find(guard.keys.key);
  if (winner == winners_.end() || guard.target != kv::Target::kCreated ||
      guard.relation != kv::Compare::Relation::kEqual || guard.number != winner->second.created)
    return;
  if (!std::get<kv::Decided>(outcome.parts.front()).succeeded)
    return facts_.marks.hit("guarded write refused");
  const auto holder = first_candidate(facts_, winner->second.name, before);
  if (!holder || holder->key != winner->first)
    facts_.report("lock-fencing", {},
                  fmt::format("{} succeeds, but {} no longer holds the lock",
                              kv::describe(operation), winner->first),
                  Witnesses{{facts_.calls.last(), "succeeds without the lock"},
                            {winner->second.call, "held the lock earlier"}} +
                      (holder ? owner_of(*holder) : Witnesses()));
}

void LockChecker::on_abandoned(const Attempt& attempt, const Arrival& opened, bool has_waited) {
  if (attempt.call->as<service::Campaign>())
    abandoned_[attempt.member].push_back({attempt, opened, has_waited});
}

void LockChecker::check_queues(const MemberFacts& member) {
  if (!abandoned_.contains(member.id)) return;
  for (const auto& [id, each] : member.waiting) {
    if (each.call && StoreModel::writes(each.call->operation)) return;
  }
  const auto all = abandoned_.extract(member.id);
  for (const auto& [attempt, opened, has_waited] : all.mapped()) {
    if (member.failed_write > opened.submitted) continue;
    const service::Campaign& campaign = *attempt.call->as<service::Campaign>();
    const auto left = facts_.find(candidate_key(campaign), facts_.model.now().revision);
    if (!left) facts_.marks.hit("waiter left the queue");
    if (!left || left->value != campaign.value) continue;
    // A key with version 1 was created by the abandoned call, so the member should have deleted it.
    // A key with a higher version was created by an earlier call with the same lease, and may stay
    // if that earlier call may hold the lock.
    const auto gone = facts_.model.events(
        {.keys = {campaign.name + '/', campaign.name + '0'}, .skips_puts = true}, left->revision,
        INT64_MAX);
    if (left->version == 1 || (has_waited && gone.empty()))
      facts_.report("lock-queue", member.id,
                    describe(attempt) + ", has given up, but its key stays in the queue",
                    Witnesses{witness_of(attempt, "has given up, but its key stays in the queue")} +
                        last_write(facts_.model, kv::KeyRange{left->key, {}}, left->revision));
  }
}

}  // namespace vesper::sim
