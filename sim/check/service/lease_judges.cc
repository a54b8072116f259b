// Checks the calls about leases. In addition to the invariants of judge.h:
//   renewal  each keep-alive gets one reply, in time, and only after the leader has renewed that
//            lease; a half-closed stream ends after its last reply
#include "core/store/store.h"
#include "sim/check/service/judge.h"

namespace vesper::sim {

namespace {

std::optional<node::LeaseTime> time_in(const Exchange& exchange, kv::LeaseId lease, bool renews) {
  const auto* asked = std::get_if<node::KeepAlive>(&exchange.request);
  const auto* time = std::get_if<node::LeaseTime>(&exchange.answer);
  if (!asked || !time || asked->lease != lease || asked->renews != renews) return std::nullopt;
  return *time;
}

class KeepAliveJudge final : public Judge {
 public:
  explicit KeepAliveJudge(const Case& of) : Judge(of) { needs_ = for_any_user(); }

 private:
  void on_message(const service::Message& message) override {
    unanswered_.emplace(std::get<service::RenewLease>(message).lease, facts_.arrival(member_));
  }

  void judge(const service::Reply& reply) override {
    const auto* renewed = body_of<service::LeaseRenewed>(reply);
    if (!renewed || !unanswered_.contains(renewed->lease))
      return expect(false, reply, "unasked", "renewal");
    judged_.part = renewed->lease;
    const Arrival asked = unanswered_.extract(unanswered_.lower_bound(renewed->lease)).mapped();
    const auto fits = [&](const Exchange& each) {
      const auto time = time_in(each, renewed->lease, true);
      return time && time->granted == renewed->seconds && each.serial > asked.submitted;
    };
    expect(has_answer(fits), reply, "which the leader has not said", "renewal");
    // A member whose own store has authentication disabled does not fetch newer access rules, so it
    // may act on stale ones.
    const bool knows_rules =
        !facts_.ever(asked.own, [&](Moment at) { return !facts_.model.rules(at).is_enabled(); });
    expect_rights({kv::Revoke{renewed->lease}}, knows_rules ? asked.newest : asked.own, asked);
    facts_.marks.hit("lease renewed on a stream");
    served_at_ = member_.uptime;
  }

  std::uint64_t memory() const override { return Judge::memory() * (1 + unanswered_.size()); }

  bool may_succeed() const override {
    facts_.marks.hit("stream ended: half-closed");
    return is_half_closed_ && unanswered_.empty();
  }

  bool lacks_rights(Index /*since*/) const override {
    facts_.marks.hit("renewal refused");
    return std::any_of(unanswered_.begin(), unanswered_.end(), [&](const auto& each) {
      return facts_.ever(each.second.own, [&](Moment at) {
        return !identity_.user_may({kv::Revoke{each.first}}, at);
      });
    });
  }

  void check_progress() override {
    if (unanswered_.empty() && !is_half_closed_) served_at_ = member_.uptime;
    if (!unanswered_.empty()) judged_.part = unanswered_.begin()->first;
    if (waited(served_at_) > facts_.time_for(3))
      report("renewal", unanswered_.empty() ? "is half-closed, and does not end"
                                            : "gets no reply for a keep-alive");
  }

  std::multimap<kv::LeaseId, Arrival> unanswered_;
  Duration served_at_ = opened_.uptime;
};

class GrantJudge final : public Judge {
 public:
  explicit GrantJudge(const Case& of) : Judge(of) { needs_ = for_any_user(); }

 private:
  void judge(const service::Reply& reply) override {
    const auto* done = body_of<service::Executed>(reply);
    const auto* granted = done ? std::get_if<kv::Granted>(&done->outcome->parts.front()) : nullptr;
    const service::GrantLease& asked = *call_.as<service::GrantLease>();
    const auto is_it = [&](const Facts::Lease& each) {
      return each.id == granted->lease && each.granted > opened_.newest;
    };
    expect(granted && granted->seconds == facts_.lease_seconds(asked.seconds) &&
               (asked.lease == 0 ? granted->lease > 0 : granted->lease == asked.lease) &&
               std::any_of(facts_.leases.rbegin(), facts_.leases.rend(), is_it),
           reply, "which is not the lease that it has asked for");
  }
};

// The verdict must be true of some state during the call. A renewed key must have had, in that
// state, the lease that the leader has just renewed.
class RenewKeyJudge final : public Judge {
 public:
  explicit RenewKeyJudge(const Case& of) : Judge(of) {
    needs_ = {kv::Put{.key = asked_.key, .wants_previous = !asked_.revisions.empty()}};
    is_linearizable_ = false;
    steps_ = 8;
  }

 private:
  using Verdict = service::KeyRenewed::Verdict;

  kv::LeaseId lease_at(Moment at) const {
    return facts_.find(asked_.key, at.revision).value_or(kv::KeyValue()).lease;
  }

  Verdict verdict_at(Moment at) const {
    const std::optional<kv::KeyValue> found = facts_.find(asked_.key, at.revision);
    if (!found) return Verdict::kNoKey;
    if (!asked_.revisions.empty() && std::ranges::count(asked_.revisions, found->revision) == 0)
      return Verdict::kOtherRevision;
    return found->lease == 0 ? Verdict::kNoExpiry : Verdict::kRenewed;
  }

  void judge(const service::Reply& reply) override {
    const auto* said = body_of<service::KeyRenewed>(reply);
    if (said == nullptr) return;
    const auto is_true = [&](Moment at) {
      const auto is_its_renewal = [&](const Exchange& each) {
        const auto time = time_in(each, lease_at(at), true);
        return time && time->granted > 0 && time->granted == said->seconds;
      };
      return verdict_at(at) == said->verdict &&
             (said->verdict != Verdict::kRenewed || has_answer(is_its_renewal));
    };
    expect(facts_.ever(opened_.newest, is_true), reply, "which was never true during the call",
           "renewal");
    if (said->verdict == Verdict::kRenewed) facts_.marks.hit("key renewed");
  }

  bool lacks_rights(Index since) const override {
    return Judge::lacks_rights(since) || facts_.ever(since, [&](Moment at) {
      return lease_at(at) != 0 && !identity_.user_may({kv::Revoke{lease_at(at)}}, at);
    });
  }

  // The service gives up if the key loses one lease after another.
  bool explains(const service::RpcError& error) const override {
    std::set<kv::LeaseId> leases;
    return error == service::timed_out() && facts_.ever(opened_.own, [&](Moment at) {
      leases.insert(lease_at(at));
      return leases.size() > 3;
    });
  }

  const service::RenewKey& asked_ = *call_.as<service::RenewKey>();
};

// Checks GetLease and ListLeases. A key or lease that changes during the call may or may not be in
// the reply.
class LeaseListJudge final : public Judge {
 public:
  explicit LeaseListJudge(const Case& of) : Judge(of) {
    needs_ = for_any_user();
    is_linearizable_ = one_ == nullptr;
  }

 private:
  std::uint64_t memory() const override { return 2 * Judge::memory(); }

  std::vector<kv::KeyValue> leased_keys(Moment at) const {
    auto keys = facts_.model.find({{}, kv::kNoEnd}, at.revision);
    std::erase_if(keys, [&](const kv::KeyValue& each) {
      return one_ ? each.lease != one_->lease : each.lease == 0;
    });
    return keys;
  }

  bool lacks_rights(Index since) const override {
    return (!one_ || one_->wants_keys) && facts_.ever(since, [&](Moment at) {
      const auto keys = leased_keys(at);
      return std::any_of(keys.begin(), keys.end(), [&](const kv::KeyValue& each) {
        return !identity_.user_may({kv::Range{{each.key, {}}}}, at);
      });
    });
  }

  // Returns the leased keys that have not changed during the call. Also checks that the caller has
  // the right to read them.
  std::set<std::string_view> lasting_keys() {
    std::set<std::string_view> keys;
    for (const kv::KeyValue& each : leased_keys(facts_.model.now())) {
      if (each.revision > facts_.calls.state_after(opened_.newest).revision) continue;
      keys.insert(each.key);
      expect_rights({kv::Range{{each.key, {}}}}, opened_.newest, opened_);
    }
    return keys;
  }

  void judge(const service::Reply& reply) override { one_ ? judge_one(reply) : judge_all(reply); }

  void judge_one(const service::Reply& reply) {
    const auto* info = body_of<service::LeaseInfo>(reply);
    if (info == nullptr) return;
    const auto fits = [&](const Exchange& each) {
      const auto time = time_in(each, one_->lease, false);
      return time && time->granted == info->time.granted && time->left == info->time.left;
    };
    if (!one_->wants_keys || info->time.granted == 0)
      return expect(info->lease == one_->lease && has_answer(fits) && !info->keys, reply,
                    "which is not the time that was left");
    if (!info->keys) return expect(false, reply, "without the keys");
    std::set<std::string_view> missing = lasting_keys();
    for (const kv::Record& each : *info->keys) {
      missing.erase(each.key());
      const auto is_leased = [&](Moment at) {
        return facts_.find(each.key(), at.revision).value_or(kv::KeyValue()).lease == one_->lease;
      };
      expect(facts_.ever(opened_.newest, is_leased), reply, "with a key that is not in the lease");
    }
    expect(missing.empty(), reply, "without one of its keys");
  }

  void judge_all(const service::Reply& reply) {
    const auto* list = body_of<service::LeaseList>(reply);
    if (list == nullptr) return;
    lasting_keys();
    const auto order = [](const kv::Record& each) {
      return std::pair(kv::lease_in(each).seconds, kv::lease_in(each).serial);
    };
    expect(std::ranges::is_sorted(*list->leases, {}, order), reply, "which is not ordered by TTL");
    std::set<kv::LeaseId> listed;
    for (const kv::Record& each : *list->leases) listed.insert(kv::lease_in(each).id);
    for (const Facts::Lease& each : facts_.leases) {
      if (each.ended <= opened_.newest) continue;
      const bool lasts = each.granted <= opened_.newest && each.ended > facts_.calls.last();
      expect(listed.erase(each.id) == 1 || !lasts, reply, "without a lease that lives");
    }
    expect(listed.empty(), reply, "with a lease that does not live");
  }

  const service::GetLease* const one_ = call_.as<service::GetLease>();
};

}  // namespace

std::unique_ptr<Judge> lease_judge(const Case& of) {
  const service::Request& request = of.attempt.call->request;
  if (is_any_of<service::OpenKeepAliveStream>(request)) return std::make_unique<KeepAliveJudge>(of);
  if (is_any_of<service::GrantLease>(request)) return std::make_unique<GrantJudge>(of);
  if (is_any_of<service::RenewKey>(request)) return std::make_unique<RenewKeyJudge>(of);
  if (is_any_of<service::GetLease, service::ListLeases>(request))
    return std::make_unique<LeaseListJudge>(of);
  return nullptr;
}

}  // namespace vesper::sim
