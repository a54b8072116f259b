// The services Lock and Election. They use the same keys as the recipes of etcd's clients: each
// candidate has the key NAME/LEASE, with that lease, and the one that was created first has won.
#include "net/api/etcd/conversation.h"

#include "net/runtime.h"

namespace vesper::net::etcd {

namespace {

// For a candidate that brings no lease, as in etcd.
constexpr std::int64_t kCandidateSeconds = 60;

constexpr std::size_t kNameBytes = 64 * 1024;

kv::Operation only_if(std::string_view key, kv::Target target, kv::Revision is, const auto& then) {
  kv::Operation operation;
  auto& all = operation.what.emplace<kv::Transaction>();
  all.compares.push_back({.keys = {key, {}}, .target = target, .number = is});
  all.success.emplace_back().what = then;
  return operation;
}

// A client that gives up leaves the queue. But another call with the same lease may hold the key.
// So it is deleted only if no later call has put it, and no earlier one can have won: this call has
// created it, or `ahead` is still before it.
void leave(Calls& calls, std::string_view key, kv::Revision put_at, const kv::Record& ahead,
           kv::Caller caller) {
  kv::Operation erase = only_if(key, kv::Target::kRevision, put_at, kv::Delete{{key, {}}});
  std::get<kv::Transaction>(erase.what)
      .compares.push_back({.keys = {ahead ? ahead.key() : key, {}},
                           .target = kv::Target::kCreated,
                           .number = ahead ? ahead.fields().created : put_at});
  calls.runtime().ask(calls.runtime().new_request(), node::Call{calls.encoded(erase), caller});
}

bool has_succeeded(const kv::Outcome& outcome) {
  return std::get<kv::Decided>(outcome.parts.front()).succeeded;
}

kv::Record found_in(const kv::Outcome& outcome) {
  const auto& records = std::get<kv::Ranged>(outcome.parts.back()).records;
  return records.empty() ? kv::Record() : records.front();
}

// What the methods that name an election share.
class Election : public Conversation {
 public:
  using Conversation::Conversation;

 protected:
  void set_name(std::string_view name) {
    first_ = std::string(name) + '/';
    end_ = std::string(name) + '0';
  }
  std::string_view prefix() const { return first_; }
  kv::Range first_created() const {
    return {.keys = {first_, end_}, .limit = 1, .sort_by = kv::Target::kCreated};
  }

  // Waits until one of the watchers has an event, and ends them. `then` gets the event's revision,
  // or 0 if a watcher has ended.
  void await(const std::vector<kv::Interest>& interests, kv::Revision from,
             std::function<void(kv::Revision)> then) {
    set_long_lived();
    outlive_password();
    for (const kv::Interest& each : interests)
      tell(node::Watch{stream(), watchers_++, each, from, caller()});
    poll(std::move(then));
  }

 private:
  void poll(std::function<void(kv::Revision)> then) {
    ask<node::Polled>(node::Poll{stream()},
                      [this, then = std::move(then)](const node::Polled& news) {
                        gate().keep_alive(opening_.credentials.authorization);  // for the unlock
                        if (news->deliveries.empty()) return poll(then);
                        while (watchers_ > 0) tell(node::Unwatch{stream(), --watchers_});
                        const std::vector<kv::Event>& events = news->deliveries.front().events;
                        then(events.empty() ? 0 : events.front().record.revision());
                      });
  }

  std::string first_;
  std::string end_;
  node::WatchId watchers_ = 0;
};

// Lock and Campaign.
class Candidacy final : public Election {
 public:
  Candidacy(const Opening& opening, bool is_lock) : Election(opening), is_lock_(is_lock) {}
  ~Candidacy() override {
    if (put_at_ != 0 && (!is_finished() || error()))
      leave(opening_.calls, key_, put_at_, ahead_, caller());
  }

 private:
  void take(std::string_view protobuf) override {
    if (!hold(4 * protobuf.size())) return finish(too_many_requests());
    std::string_view name;
    std::string_view value;
    for (FieldReader in(protobuf); in.next();) {
      in.read(kCampaignRequest["name"], name);
      in.read(kCampaignRequest["lease"], lease_);
      if (!is_lock_) in.read(kCampaignRequest["value"], value);
    }
    if (name.size() > kNameBytes) return finish(error_of(kv::Failure::kTooLarge));
    set_name(name);
    if (lease_ != 0) return enter(value);
    lease_ = new_lease_id();
    call({kv::Grant{lease_, kCandidateSeconds}},
         [this, kept = std::string(value)](auto&) { enter(kept); });
  }

  void enter(std::string_view value) {
    key_ = fmt::format("{}{:x}", prefix(), lease_);
    const kv::Put put{.key = key_, .value = value, .lease = lease_, .wants_previous = true};
    const auto if_over = [&calls = opening_.calls, key = key_,
                          by = kv::KeptCaller::of(caller())](const node::Answer& answer) {
      if (const auto* done = std::get_if<node::Called>(&answer))
        leave(calls, key, done->outcome->revision, {}, by.view());
    };
    const auto then = [this](const Outcome& done) {
      const kv::Record& before = std::get<kv::Written>(done->parts.front()).previous;
      created_ = before ? before.fields().created : done->revision;
      put_at_ = done->revision;
      outlive_password();
      look_ahead();
    };
    call({put}, then, if_over);
  }

  // In one transaction, so that a candidate whose lease has ended never wins.
  void look_ahead() {
    kv::Range ahead = first_created();
    ahead.descending = true;
    ahead.created.most = created_ - 1;
    call(only_if(key_, kv::Target::kCreated, created_, ahead), [this](const Outcome& seen) {
      if (!has_succeeded(*seen))
        return finish(GrpcError{GrpcCode::kUnknown, "mutex: session is expired"});
      const kv::Record next = found_in(*seen);
      if (!next) return win(seen->revision);
      if (created_ != put_at_) ahead_ = next;
      await({{.keys = {next.key(), {}}, .skips_puts = true},
             {.keys = {key_, {}}, .skips_puts = true}},
            seen->revision + 1, [this](kv::Revision) { look_ahead(); });
    });
  }

  void win(kv::Revision revision) {
    reply(revision, [this](const FieldOutput& to) {
      if (is_lock_) return to.bytes(kLockKeyField, key_);
      to.message(kLeaderField, [&] {
        to.bytes(kLeaderKey["name"], prefix().substr(0, prefix().size() - 1));
        to.bytes(kLeaderKey["key"], key_);
        to.number(kLeaderKey["rev"], created_);
        to.number(kLeaderKey["lease"], lease_);
      });
    });
  }

  const bool is_lock_;
  kv::LeaseId lease_ = 0;
  std::string key_;
  kv::Revision created_ = 0;
  kv::Revision put_at_ = 0;
  kv::Record ahead_;  // only if an earlier call has created the key
};

class Unlock final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view protobuf) override {
    kv::Delete erase;
    for (FieldReader in(protobuf); in.next();) in.read(kUnlockRequest["key"], erase.keys.key);
    call({erase}, [this](const Outcome& done) { reply(done->revision); });
  }
};

// Proclaim and Resign.
class AsLeader final : public Conversation {
 public:
  AsLeader(const Opening& opening, bool resigns) : Conversation(opening), resigns_(resigns) {}

 private:
  void take(std::string_view protobuf) override {
    std::string_view leader;
    kv::Put put{.keeps_lease = true};
    kv::Revision created = 0;
    for (FieldReader in(protobuf); in.next();) {
      in.read(kProclaimRequest["leader"], leader);
      in.read(kProclaimRequest["value"], put.value);
    }
    if (leader.empty())
      return finish(GrpcError{GrpcCode::kUnknown, R"("leader" field must be provided)"});
    for (FieldReader in(leader); in.next();) {
      in.read(kLeaderKey["key"], put.key);
      in.read(kLeaderKey["rev"], created);
    }
    const auto if_leader = [&](const auto& change) {
      return only_if(put.key, kv::Target::kCreated, created, change);
    };
    call(resigns_ ? if_leader(kv::Delete{{put.key, {}}}) : if_leader(put),
         [this](const Outcome& done) {
           if (resigns_ || has_succeeded(*done)) return reply(done->revision);
           finish(GrpcError{GrpcCode::kUnknown, "election: not leader"});
         });
  }

  const bool resigns_;
};

// Leader and Observe.
class WhoLeads final : public Election {
 public:
  using Election::Election;

 private:
  void take(std::string_view protobuf) override {
    if (!hold(4 * protobuf.size())) return finish(too_many_requests());
    std::string_view name;
    for (FieldReader in(protobuf); in.next();) in.read(kCampaignRequest["name"], name);
    set_name(name);
    look_at(0);
  }

  // An observer looks at each revision that changes a candidate, so it misses no proclamation.
  void look_at(kv::Revision at) {
    kv::Range range = first_created();
    range.revision = at;
    range.serializable = at != 0;  // the node has it
    ask_any(node::Call{opening_.calls.encoded({range}), caller()},
            [this, at](const node::Answer& answer) {
              if (at != 0 && std::holds_alternative<node::Failed>(answer))
                return look_at(0);  // compacted
              const auto* seen = std::get_if<node::Called>(&answer);
              if (seen == nullptr) return fail(answer);
              seen_ = at != 0 ? at : seen->outcome->revision;
              on_leader(found_in(*seen->outcome));
            });
  }

  void on_leader(const kv::Record& leader) {
    const bool observes = opening_.shape == Shape::kManyReplies;
    if (!leader && !observes) return finish(GrpcError{GrpcCode::kUnknown, "election: no leader"});
    if (!leader || std::exchange(told_, leader.hash()) == leader.hash()) return on_written();
    reply(seen_, [&](const FieldOutput& to) { to.record(kEvent["kv"], leader); });
  }

  void on_written() override {
    await({{first_created().keys}}, seen_ + 1, [this](kv::Revision at) { look_at(at); });
  }

  kv::Revision seen_ = 0;
  std::uint64_t told_ = 0;  // the hash of the last leader's record
};

constexpr Method kElectionMethods[] = {
    {"/v3lockpb.Lock/Lock", "lock/lock", &kCampaignRequest, open_conversation<Candidacy, true>},
    {"/v3lockpb.Lock/Unlock", "lock/unlock", &kUnlockRequest, open_conversation<Unlock>},
    {"/v3electionpb.Election/Campaign", "election/campaign", &kCampaignRequest,
     open_conversation<Candidacy, false>},
    {"/v3electionpb.Election/Proclaim", "election/proclaim", &kProclaimRequest,
     open_conversation<AsLeader, false>},
    {"/v3electionpb.Election/Resign", "election/resign", &kProclaimRequest,
     open_conversation<AsLeader, true>},
    {"/v3electionpb.Election/Leader", "election/leader", &kCampaignRequest,
     open_conversation<WhoLeads>},
    {"/v3electionpb.Election/Observe", "election/observe", &kCampaignRequest,
     open_conversation<WhoLeads>, auth::Need::kUser, Shape::kManyReplies},
};

}  // namespace

std::span<const Method> election_methods() {
  return kElectionMethods;
}

}  // namespace vesper::net::etcd
