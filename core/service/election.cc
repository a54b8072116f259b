// Handles locks and elections, with the same keys as the recipes of etcd's clients. Each candidate
// puts the key NAME/LEASE, attached to its lease. The candidate whose key was created first wins.
#include <fmt/format.h>

#include "core/service/handlers.h"

namespace vesper::service {

namespace {

// The TTL of the lease that is granted to a candidate without a lease, as in etcd.
constexpr std::int64_t kCandidateSeconds = 60;
constexpr std::size_t kElectionNameBytes = std::size_t{64} * 1024;

kv::Compare is_created_at(std::string_view key, kv::Revision revision) {
  return {.keys = {key, {}}, .target = kv::Target::kCreated, .number = revision};
}

Execute only_if(std::vector<kv::Compare> compares, const auto& then) {
  kv::Operation operation;
  auto& all = operation.what.emplace<kv::Transaction>();
  all.compares = std::move(compares);
  all.success.emplace_back().what = then;
  return Execute(operation);
}

bool has_succeeded(const kv::Outcome& outcome) {
  return std::get<kv::Decided>(outcome.parts.front()).succeeded;
}

kv::Record found_in(const kv::Outcome& outcome) {
  const auto& records = std::get<kv::Ranged>(outcome.parts.back()).records;
  return records.empty() ? kv::Record() : records.front();
}

// The base class for calls that refer to an election or a lock by its name.
template <class Asked>
class ElectionHandler : public HandlerOf<Asked> {
 protected:
  using HandlerOf<Asked>::HandlerOf;

  kv::Range first_created() const {
    return {.keys = {prefix_, end_}, .limit = 1, .sort_by = kv::Target::kCreated};
  }

  // Creates a watcher for each interest. At the first event, cancels them all and calls on_change.
  void await(const std::vector<kv::Interest>& interests, kv::Revision from) {
    VESPER_CHECK(watchers_ == 0);
    this->set_long_lived();
    this->outlive_password();
    for (const kv::Interest& each : interests)
      this->tell(node::Watch{this->stream(), watchers_++, each, from, this->caller()});
    poll();
  }
  // `at` is the event's revision, or 0 if a watcher has ended without an event.
  virtual void on_change(kv::Revision at) = 0;

  const std::string prefix_ = this->request_.name + '/';

 private:
  void poll() {
    this->template ask<node::Polled>(node::Poll{this->stream()}, [this](const node::Polled& news) {
      this->use_token();  // keeps the token valid for the later unlock
      if (news->deliveries.empty()) return poll();
      while (watchers_ > 0) this->tell(node::Unwatch{this->stream(), --watchers_});
      const std::vector<kv::Event>& events = news->deliveries.front().events;
      on_change(events.empty() ? 0 : events.front().revision());
    });
  }

  const std::string end_ = this->request_.name + '0';
  node::WatchId watchers_ = 0;
};

class CampaignHandler final : public ElectionHandler<Campaign> {
  using ElectionHandler::ElectionHandler;

  void start() override {
    if (request_.name.size() > kElectionNameBytes) return finish(error_of(kv::Failure::kTooLarge));
    if (!hold(4 * (request_.name.size() + request_.value.size())))
      return finish(too_many_requests());
    Handler::start();
  }

  void run() override {
    if (request_.lease != 0) return enter_unless_held();
    request_.lease = new_lease_id(context_.crypto);
    execute(Execute({kv::Grant{request_.lease, kCandidateSeconds}}), [this](auto&) { enter(); });
  }

  std::string own_key() const { return fmt::format("{}{:x}", prefix_, request_.lease); }

  // As in etcd, a holder that asks for the lock again writes nothing. The exception is if the call
  // that created the key may still fail or be cancelled. That earlier call would then delete the
  // key (on_abandoned), unless this call has put the key again.
  bool needs_no_put(const kv::Record& record) const {
    const kv::KeyValue held = record.fields();
    return held.key == key_ && held.lease == request_.lease &&
           (request_.is_lock || held.value == request_.value) &&
           (held.version > 1 || context_.winners.contains(held.revision));
  }

  void enter_unless_held() {
    key_ = own_key();
    const kv::Record* const known = store() == nullptr ? nullptr : store()->get(key_);
    if (known == nullptr || !needs_no_put(*known)) return enter();
    execute(Execute({first_created()}), [this](const Outcome& seen) {
      const kv::Record first = found_in(*seen);
      if (!first || !needs_no_put(first) || refusal_of({kv::Put{key_, {}, request_.lease}}))
        return enter();
      created_ = first.fields().created;
      win(seen->revision);
    });
  }

  void enter() {
    key_ = own_key();
    const kv::Put put{key_, request_.value, request_.lease, /*wants_previous=*/true};
    const auto then = [this](const Outcome& done) {
      const kv::Record& before = std::get<kv::Written>(done->parts.front()).previous;
      created_ = before ? before.fields().created : done->revision;
      put_at_ = done->revision;
      is_proclamation_ = before && before.fields().lease == request_.lease;
      outlive_password();
      is_over() ? on_abandoned() : look_ahead();
    };
    execute(Execute({put}), then, then);
  }

  // Finds the candidate just ahead of this one, and waits for it to leave. The same transaction
  // checks that this candidate's key still exists, so a candidate whose lease has ended never wins.
  void look_ahead() {
    kv::Range ahead = first_created();
    ahead.descending = true;
    ahead.created.most = created_ - 1;
    execute(only_if({is_created_at(key_, created_)}, ahead), [this](const Outcome& seen) {
      if (!has_succeeded(*seen))
        return finish(RpcError{Code::kUnknown, "mutex: session is expired"});
      const kv::Record next = found_in(*seen);
      if (!next) return win(seen->revision);
      if (created_ != put_at_) ahead_ = next;
      await({{.keys = {next.key(), {}}, .skips_puts = true},
             {.keys = {key_, {}}, .skips_puts = true}},
            seen->revision + 1);
    });
  }

  void on_change(kv::Revision /*at*/) override { look_ahead(); }

  void win(kv::Revision at) {
    if (put_at_ != 0) context_.winners.add(put_at_);
    if (request_.is_lock) return reply(at, Locked{key_, put_at_ == 0});
    // As in etcd, a leader that only changes its value gets the revision before its put.
    if (is_proclamation_ && at == put_at_) --at;
    reply(at, Elected{request_.name, key_, created_, request_.lease, put_at_ == 0});
  }

  // Deletes the key of a client that gives up. But other calls with the same lease share that key.
  // So the delete has two conditions. First, no later call has put the key. Second, no earlier call
  // can have won with the key: either this call created the key, or the candidate `ahead_` still
  // exists.
  void on_abandoned() override {
    if (put_at_ == 0) return;
    context_.winners.remove(put_at_);  // a transport may cancel while it sends the reply
    const kv::Compare is_last{
        .keys = {key_, {}}, .target = kv::Target::kRevision, .number = put_at_};
    const kv::Compare has_not_won = ahead_ ? is_created_at(ahead_.key(), ahead_.fields().created)
                                           : is_created_at(key_, put_at_);
    const Execute erase = only_if({is_last, has_not_won}, kv::Delete{{key_, {}}});
    // The empty callback keeps this handler alive, so that the call still counts against the
    // limits, and a graceful stop waits for the delete.
    context_.node.ask(node::Call{as_text(erase.operation), caller()}, while_open([](auto&) {}));
  }

  std::string key_;
  kv::Revision created_ = 0;
  kv::Revision put_at_ = 0;
  bool is_proclamation_ = false;  // the put at put_at_ has changed only the value
  kv::Record ahead_;              // the candidate ahead; set only if an earlier call created key_
};

// Handles Unlock and Resign. Both succeed even if the key is gone.
class ReleaseHandler final : public HandlerOf<Execute> {
  using HandlerOf::HandlerOf;

  void run() override {
    execute(request_, [this](const Outcome& done) {
      const auto* const deleted = std::get_if<kv::Deleted>(&done->parts.back());
      reply(done->revision, Done{.is_noop = deleted == nullptr || deleted->count == 0});
    });
  }
};

class ProclaimHandler final : public HandlerOf<Execute> {
  using HandlerOf::HandlerOf;

  void run() override {
    execute(request_, [this](const Outcome& done) {
      if (has_succeeded(*done)) return reply(done->revision);
      finish(RpcError{Code::kUnknown, "election: not leader"});
    });
  }
};

class GetLeaderHandler final : public ElectionHandler<GetLeader> {
  using ElectionHandler::ElectionHandler;

  void start() override {
    if (request_.observes) set_long_lived();
    hold(4 * request_.name.size()) ? Handler::start() : finish(too_many_requests());
  }

  void run() override {
    execute(Execute({first_created()}),
            [this](const Outcome& seen) { on_leader(seen->revision, found_in(*seen)); });
  }

  // An observer looks at each revision that changes a candidate, so it misses no proclamation.
  void on_change(kv::Revision at) override {
    if (at == 0) return run();
    kv::Range range = first_created();
    range.revision = at;
    range.serializable = true;  // this node has already applied the revision
    const Execute read({range});
    if (!count_request(true)) return;
    ask_any(node::Call{as_text(read.operation), caller()}, [this, at](const node::Answer& answer) {
      count_request(false);
      if (is_any_of<node::Failed>(answer)) return run();  // the revision is compacted
      const auto* seen = std::get_if<node::Called>(&answer);
      seen != nullptr ? on_leader(at, found_in(*seen->outcome)) : fail(answer);
    });
  }

  void on_leader(kv::Revision at, const kv::Record& leader) {
    if (!request_.observes) {
      if (leader) return reply(at, CurrentLeader{leader});
      return finish(RpcError{Code::kUnknown, "election: no leader"});
    }
    if (leader && std::exchange(told_, leader.hash()) != leader.hash())
      send(at, CurrentLeader{leader});
    when_written([this, at] { await({{first_created().keys}}, at + 1); });
  }

  std::uint64_t told_ = 0;  // the hash of the last leader's record
};

}  // namespace

SharedHandler handler_for(Opening&& opening, Campaign request) {
  return std::make_shared<CampaignHandler>(std::move(opening), std::move(request));
}

SharedHandler handler_for(Opening&& opening, const Unlock& request) {
  return std::make_shared<ReleaseHandler>(std::move(opening),
                                          Execute({kv::Delete{{request.key, {}}}}));
}

SharedHandler handler_for(Opening&& opening, const Proclaim& request) {
  const kv::Put put{.key = request.key, .value = request.value, .keeps_lease = true};
  return std::make_shared<ProclaimHandler>(
      std::move(opening), only_if({is_created_at(request.key, request.created)}, put));
}

SharedHandler handler_for(Opening&& opening, const Resign& request) {
  const kv::Delete erase{{request.key, {}}};
  return std::make_shared<ReleaseHandler>(
      std::move(opening), only_if({is_created_at(request.key, request.created)}, erase));
}

SharedHandler handler_for(Opening&& opening, GetLeader request) {
  return std::make_shared<GetLeaderHandler>(std::move(opening), std::move(request));
}

}  // namespace vesper::service
