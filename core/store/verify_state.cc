// Checks the invariants that hold between calls to the state machine. The invariants of its tables
// are in verify_table.cc. Only the simulator and tests check them.
#include <algorithm>
#include <utility>

#include "core/base/hash.h"
#include "core/store/state_machine.h"

namespace vesper::kv {

void StateMachine::verify(Index applied) const {
  const Index newest = is_busy() ? applied.next() : applied;
  store_.verify();
  sessions_.verify(newest);
  origins_.verify(newest);
  terms_.verify(newest);
  VESPER_CHECK(rules().has_lease_checkpoints || store_.lease_clock() == Duration());
  VESPER_CHECK(rules().ends_tokens || store_.users().token_epoch() == 0);
  // Once a log entry is fully applied, the table has no unfinished revision.
  VESPER_CHECK(is_busy() || store_.keys().newest() == store_.keys().revision());
  if (is_busy()) execution_.verify();
}

void Execution::verify() const {
  VESPER_CHECK(step_ <= steps_.size() && scan_.sorted <= scan_.records.size());
  // An operation changes nothing before its plan is complete, or if it fails.
  const bool takes_steps = is_planned_ && !failure_;
  VESPER_CHECK(takes_steps ? unplanned_.empty() : step_ == 0 && outcome_.revision == began_at_);
  const bool is_under_way = takes_steps && step_ < steps_.size();
  VESPER_CHECK(!is_under_way || !has_outcome_ || outcome_.parts.size() == step_);
  VESPER_CHECK(!has_outcome_ || collected_ <= limits::kAnswerRecords);
}

// --- Keys and leases ---

void Store::verify() const {
  keys_.verify();
  leases_.verify();
  users_.verify();
  VESPER_CHECK(alarms_.raised().size() <= limits::kAlarms);
  // The leases have no history.
  VESPER_CHECK(leases_.newest() == std::max<Revision>(leases_.compacted(), 1));

  std::size_t keys_with_lease = 0;
  for (auto place = keys_.tree().find({}); place.get() != nullptr; place.advance()) {
    if (!place.get()->is_live()) continue;
    const KeyValue fields = place.get()->newest().fields();
    VESPER_CHECK(fields.version > 0 && fields.created <= fields.revision);
    if (fields.lease == 0) continue;
    ++keys_with_lease;
    // attached_ must point into the key's newest record. A view into an older record would dangle
    // when that record is freed.
    const auto attached = attached_.find({fields.lease, fields.key});
    VESPER_CHECK(attached != attached_.end() && attached->second.data() == fields.key.data());
    VESPER_CHECK(lease(fields.lease).has_value());
  }
  VESPER_CHECK(keys_with_lease == attached_.size());

  // The leases list exactly those of their keys that no running delete has removed.
  std::size_t listed = 0;
  std::size_t own = 0;
  for (const Record& each : all_leases()) {
    std::vector<Record> keys;
    Work work = Work::unlimited();
    list_keys(lease_in(each).id, work, keys);
    listed += keys.size();
    if (!lease_in(each).is_own) continue;
    ++own;
    VESPER_CHECK(keys.size() == 1 && owners_.contains(keys[0].key()));
    VESPER_CHECK(owners_.find(keys[0].key())->data() == keys[0].key().data());
  }
  VESPER_CHECK(own == owners_.size());
  const auto is_left = [&](const auto& each) { return !keys_.is_swept(each.second); };
  VESPER_CHECK(std::cmp_equal(listed, std::ranges::count_if(attached_, is_left)));
}

// --- Sessions and origins ---

bool ExpiryOrder::contains(OwnerId owner, Index last_use, SessionId id) const {
  const auto uses = owners_.find(owner);
  if (uses == owners_.end()) return false;
  const auto use = uses->second.find(last_use);
  return use != uses->second.end() && use->second == id;
}

void ExpiryOrder::verify(std::size_t sessions) const {
  VESPER_CHECK(ranks_.size() == owners_.size());
  std::size_t ordered = 0;
  for (const auto& [owner, uses] : owners_) {
    VESPER_CHECK(!uses.empty());
    const auto rank = ranks_.find(rank_of(uses));
    VESPER_CHECK(rank != ranks_.end() && rank->oldest == uses.begin()->second);
    ordered += uses.size();
  }
  VESPER_CHECK(ordered == sessions);
}

void Sessions::verify(Index newest) const {
  VESPER_CHECK(is_sound());
  order_.verify(sessions_.size());
  VESPER_CHECK(sessions_.size() <= bounds_.sessions && last_use_ <= newest);
  // A session expires only to make room for another.
  VESPER_CHECK(highest_expired_ == SessionId() ||
               (sessions_.size() == bounds_.sessions && !sessions_.contains(highest_expired_)));
  for (const auto& [id, session] : sessions_) {
    VESPER_CHECK(Index(id.value()) <= session.last_use && session.last_use <= last_use_);
    VESPER_CHECK(order_.contains(session.owner, session.last_use, id));
    RequestNumber previous;
    for (const Kept& kept : session.kept) {
      VESPER_CHECK(previous < kept.number);
      VESPER_CHECK(session.kept.back().number.value() - kept.number.value() < bounds_.numbers);
      previous = kept.number;
    }
  }
}

void Origins::verify(Index newest) const {
  Origins rebuilt;
  for (const auto& [node, row] : rows_) {
    VESPER_CHECK(row.index <= newest);
    rebuilt.set(node, row);
  }
  VESPER_CHECK(rebuilt.sum_ == sum_);
}

// --- The access rules ---

void KeySet::verify() const {
  for (std::size_t i = 1; i < runs_.size(); ++i)
    VESPER_CHECK(runs_[i - 1].second != kNoEnd && runs_[i - 1].second < runs_[i].first);
}

void Users::verify() const {
  if (revision_ == 0) {
    VESPER_CHECK(!is_enabled_ && users_.empty() && roles_.empty() && hash_ == 0);
    return;
  }
  const std::vector<std::byte> bytes = encode();
  VESPER_CHECK(encoded_size_ == bytes.size());
  VESPER_CHECK(encoded_.empty() || (encoded_ == bytes && hash_ == hash64(bytes)));
  // While RBAC is enabled, the user root has the role root. Otherwise nobody could change the rules
  // again.
  VESPER_CHECK(!is_enabled_ || (user(kRoot) != nullptr && user(kRoot)->roles.contains(kRoot)));
  decltype(holders_) holders;
  for (const auto& [name, each] : users_) {
    for (const std::string& role : each.roles) {
      VESPER_CHECK(role == kRoot || roles_.contains(role));
      holders.emplace(role, name);
    }
  }
  VESPER_CHECK(holders_ == holders);

  VESPER_CHECK(!allowed_.empty() || allowed_bytes_ == 0);
  if (allowed_.empty()) return;
  Users uncached;
  uncached.users_ = users_;
  uncached.roles_ = roles_;
  for (const auto& [name, cached] : allowed_) {
    VESPER_CHECK(users_.contains(name));
    const Allowed& derived = uncached.allowed({.user = name});
    VESPER_CHECK(cached.read == derived.read && cached.write == derived.write);
    cached.read.verify();
    cached.write.verify();
  }
}

}  // namespace vesper::kv
