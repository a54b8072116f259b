// Checks the calls for locks and elections in etcd's API. locks.h has further invariants.
//   lock-waiter  a waiter is told when it is the first in its queue, or has lost its place
//   observer     an observer hears of each leader and each proclamation once, in order and in time
#include "sim/check/service/judge.h"
#include "sim/check/service/locks.h"

namespace vesper::sim {

namespace {

class CampaignJudge final : public Judge {
 public:
  CampaignJudge(const Case& of, LockChecker& locks) : Judge(of), locks_(locks) {
    needs_ = {kv::Put{key_, {}, asked_.lease, true}};
    locks.on_campaign(key_, judged_);
  }

 private:
  void judge(const service::Reply& reply) override {
    expect_current(reply);
    const auto first = first_candidate(facts_, asked_.name, reply.revision);
    const bool is_first = first && first->lease != 0 &&
                          (asked_.lease == 0 ? first->value == asked_.value
                                             : first->key == key_ && first->lease == asked_.lease);
    if (!is_first) {
      Witnesses others = first ? locks_.owner_of(*first) : Witnesses();
      if (!facts_.find(key_, reply.revision))
        others = others + last_write(facts_.model, kv::KeyRange{key_, {}}, reply.revision);
      return report(
          "lock-holder",
          fmt::format("is told that it has won at revision {}, but is not the first in the queue",
                      reply.revision),
          others);
    }
    if (asked_.is_lock) {
      const auto* locked = body_of<service::Locked>(reply);
      expect(locked && locked->key == first->key, reply, "which is not its key");
    } else if (const auto* elected = body_of<service::Elected>(reply)) {
      expect(elected->name == asked_.name && elected->key == first->key &&
                 elected->created == first->created && elected->lease == first->lease,
             reply, "which does not describe its key");
    }
    locks_.on_won(asked_.name, *first, judged_);
    facts_.marks.hit("lock or election won");
    if (is_long_lived()) facts_.marks.hit("lock won after a wait");
  }

  bool explains(const service::RpcError& error) const override {
    if (is_long_lived() && error.code == service::Code::kUnauthenticated)
      report("token", "loses its place in the queue with its token");
    if (error.message != "mutex: session is expired") return false;
    const kv::Revision began = facts_.calls.state_after(opened_.newest).revision;
    return asked_.lease == 0 ||
           !facts_.model.events({.keys = {key_, {}}, .skips_puts = true}, began + 1, INT64_MAX)
                .empty();
  }

  void check_progress() override {
    const kv::Revision now = facts_.state_of(member_.id).revision;
    const bool is_queued = facts_.find(key_, now).has_value();
    if (!must_wait_at_ || asked_.lease == 0 ||
        (is_queued && first_candidate(facts_, asked_.name, now)->key != key_))
      must_wait_at_ = member_.uptime;
    if (waited(*must_wait_at_) > facts_.time_for(facts_.is_prompt() ? 1 : 4))
      report("lock-waiter",
             is_queued ? "still waits, although the lock is free"
                       : "still waits, although its key is gone",
             last_write(facts_.model,
                        is_queued ? kv::KeyRange{asked_.name + '/', asked_.name + '0'}
                                  : kv::KeyRange{key_, {}},
                        now));
  }

  LockChecker& locks_;
  const service::Campaign& asked_ = *call_.as<service::Campaign>();
  const std::string key_ = candidate_key(asked_);
  std::optional<Duration> must_wait_at_;
};

// Checks the calls Unlock and Resign.
class ReleaseJudge final : public Judge {
 public:
  ReleaseJudge(const Case& of, const std::string& key, kv::Revision created)
      : Judge(of), key_(key), created_(created) {
    needs_ = {kv::Delete{{key_, {}}, created != 0}};
  }

 private:
  void judge(const service::Reply& reply) override {
    expect_current(reply);
    const auto left = facts_.find(key_, reply.revision);
    expect(!left || (created_ != 0 && left->created != created_), reply,
           "but the key is still there");
  }

  const std::string& key_;
  const kv::Revision created_;
};

class ProclaimJudge final : public Judge {
 public:
  explicit ProclaimJudge(const Case& of) : Judge(of) {
    needs_ = {kv::Put{asked_.key, {}, 0, true}};
  }

 private:
  kv::KeyValue key_at(kv::Revision revision) const {
    return facts_.find(asked_.key, revision).value_or(kv::KeyValue());
  }

  void judge(const service::Reply& reply) override {
    const kv::KeyValue now = key_at(reply.revision);
    expect(now.created == asked_.created, reply, "but is not the leader", "lock-fencing");
    expect(now.value == asked_.value && now.lease == key_at(reply.revision - 1).lease, reply,
           "but its key has another value or lease");
  }

  bool explains(const service::RpcError& error) const override {
    return error.message == "election: not leader" &&
           key_at(facts_.model.now().revision).created != asked_.created;
  }

  const service::Proclaim& asked_ = *call_.as<service::Proclaim>();
};

class LeaderJudge final : public Judge {
 public:
  explicit LeaderJudge(const Case& of) : Judge(of) { needs_ = {kv::Range{{prefix_, end_}}}; }

 private:
  bool may_succeed() const override { return !call_.is_stream() && replies_ == 1; }

  bool explains(const service::RpcError& error) const override {
    return error.message == "election: no leader" && !call_.is_stream() &&
           facts_.ever(opened_.newest,
                       [&](Moment at) { return !first_candidate(facts_, name_, at.revision); });
  }

  bool is_news(kv::Revision at) const {
    const auto leader = first_candidate(facts_, name_, at);
    return leader && leader != told_;
  }

  void judge(const service::Reply& reply) override {
    const auto* said = body_of<service::CurrentLeader>(reply);
    const auto leader = first_candidate(facts_, name_, reply.revision);
    expect_current(reply);
    expect(said && leader && said->record.fields() == *leader, reply, "which is not the leader");
    expect(reply.revision > told_at_.revision && leader != told_, reply, "which is no news",
           "observer");
    expect(unsent_ == 0, reply, "although its client does not read", "flow-control");
    const Moment state = facts_.state_of(member_.id);
    // The observer must not skip a change, except after a compaction or a change of the access
    // rules, which can make it restart from the current state.
    if (told_ && state.compacted <= told_at_.revision && state.rules == told_at_.rules) {
      for (const kv::Event& each :
           facts_.model.events({{prefix_, end_}}, told_at_.revision + 1, reply.revision - 1)) {
        if (is_news(each.revision()))
          report("observer",
                 fmt::format("gets {}, and has missed a change before it", describe(reply)),
                 first_difference({}, {each}));
      }
    }
    told_ = leader;
    told_at_ = {.revision = reply.revision, .rules = state.rules};
    informed_at_ = member_.uptime;
  }

  void check_progress() override {
    if (!is_news(facts_.state_of(member_.id).revision)) informed_at_ = member_.uptime;
    if (waited(informed_at_) > facts_.time_for(4))
      report("observer", "is not told of the leader",
             last_write(facts_.model, kv::KeyRange{prefix_, end_},
                        facts_.state_of(member_.id).revision));
  }

  const std::string& name_ = call_.as<service::GetLeader>()->name;
  const std::string prefix_ = name_ + '/';
  const std::string end_ = name_ + '0';
  std::optional<kv::KeyValue> told_;
  Moment told_at_;
  Duration informed_at_ = opened_.uptime;
};

}  // namespace

std::unique_ptr<Judge> election_judge(const Case& of, LockChecker& locks) {
  const ClientCall& call = *of.attempt.call;
  if (call.as<service::Campaign>()) return std::make_unique<CampaignJudge>(of, locks);
  if (const auto* unlock = call.as<service::Unlock>())
    return std::make_unique<ReleaseJudge>(of, unlock->key, 0);
  if (const auto* resign = call.as<service::Resign>())
    return std::make_unique<ReleaseJudge>(of, resign->key, resign->created);
  if (call.as<service::Proclaim>()) return std::make_unique<ProclaimJudge>(of);
  if (call.as<service::GetLeader>()) return std::make_unique<LeaderJudge>(of);
  return nullptr;
}

}  // namespace vesper::sim
