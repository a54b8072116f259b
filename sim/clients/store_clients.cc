#include "sim/clients/store_clients.h"

#include "sim/clients/calls.h"
#include "sim/clients/watch_stream.h"
#include "sim/service/server.h"
#include "sim/world/draws.h"

namespace vesper::sim {

namespace {

// The ids of these clients begin here, above the ids of all other clients.
constexpr std::uint64_t kFirstStoreClient = 100'000;

// The base class of the programs below. They make their random draws in separate statements or
// within braces, because C++ does not define the order in which function arguments are evaluated.
class StoreProgram : public StoreClient {
 public:
  StoreProgram(Cluster& cluster, ClientId id, const ClientsSpec& spec, StoreKnowledge& known)
      : spec_(spec),
        known_(known),
        world_(cluster.world),
        client_(
            cluster, kFirstStoreClient + id.value(),
            {.delay = spec.delay.value_or(world_.config().network.delay), .region = spec.region}),
        id_(id) {
    cluster.client_names[kFirstStoreClient + id.value()] = 'c' + std::to_string(id.value());
  }

  bool is_busy() const final { return open_calls_ > 0 || world_.now() < waits_until_; }
  void take_turn(std::uint64_t number, RandomStream draws) final {
    draws_ = draws;
    member_ = NodeId(static_cast<std::uint32_t>(draws_.below(world_.config().all_nodes())));
    if (!loses(spec_.lose_requests, counts_.lost_requests)) return step(number);
    ++counts_.operations;
  }
  void stop() final {
    client_.crash({});
    waits_until_ = Instant::never();
  }

 protected:
  virtual void step(std::uint64_t number) = 0;

  bool one_in(std::uint64_t count) { return draws_.below(count) == 0; }
  std::string any_key() { return call_key(draws_.below(spec_.keys.value())); }

  // Sends a call to member_. `then` runs if the call succeeds, or if the store refuses it.
  std::uint64_t call(service::Request request, Client::Then then = {},
                     std::optional<service::Authorization> token = {}) {
    ++counts_.operations;
    if (!client_.cluster().server(member_).is_listening() &&
        ClientPath{spec_.region, member_}.passes(world_)) {
      ++counts_.answered;
      // No real client knows the address of a spare that has never run.
      if (world_.has_begun(member_))
        world_.audience().tell<&WorldObserver::on_refused_connection>(world_.now(), id_);
      return 0;
    }
    ++open_calls_;
    return client_.call(
        std::move(request),
        {.timeout = spec_.timeout.value(), .member = member_, .authorization = std::move(token)},
        [this, then = std::move(then)](const Response& response) {
          --open_calls_;
          if (!loses(spec_.lose_answers, counts_.lost_answers) && count(response) && then)
            then(response);
        });
  }

  // Decides whether a message is lost, with the probability `share`. After a loss, the client stays
  // busy until its timeout.
  bool loses(const Range<Parts>& share, std::uint64_t& losses) {
    if (!happens(share, draws_)) return false;
    ++losses;
    waits_until_ = world_.now() + spec_.timeout.value();
    return true;
  }

  const ClientsSpec& spec_;
  StoreKnowledge& known_;
  World& world_;
  Client client_;
  RandomStream& draws_ = client_.draws();
  WorldCounts& counts_ = world_.counts();
  NodeId member_;  // the member that the current turn calls

 private:
  // Adds the response to the statistics. Returns true if the store has executed or refused the
  // call, and false after a timeout, an overload or an unknown outcome.
  bool count(const Response& response) {
    using service::Code;
    if (response.reply) known_.revision = std::max(known_.revision, response.reply->revision);
    const std::optional<service::RpcError>& error = response.error;
    if (error && response.effect != service::Effect::kNone) {
      if (response.effect) ++counts_.unknown;
      if (error->code == Code::kDeadlineExceeded && world_.is_up(member_)) ++counts_.overdue;
      return false;
    }
    ++counts_.answered;
    if (error && (error->code == Code::kUnavailable || error->code == Code::kDeadlineExceeded ||
                  error == service::too_many_requests()))
      return false;
    ++(error ? counts_.store_refusals : counts_.store_successes);
    if (error && error->code == Code::kPermissionDenied) ++counts_.denied;
    return true;
  }

  const ClientId id_;
  int open_calls_ = 0;
  Instant waits_until_;
};

// Sends random operations (calls.h). It also provokes two races that would seldom occur by chance:
// see write_during_password_change and read_during_sweep.
class CallProgram final : public StoreProgram {
  using StoreProgram::StoreProgram;

  void step(std::uint64_t /*number*/) override {
    const bool has_users = world_.config().has_users;
    client_.act_as(kv::kRoot);
    if (has_users && set_up_step(known_.set_up) && !one_in(4)) {
      return execute({*set_up_step(known_.set_up)},
                     [this, done = known_.set_up + 1](const Response&) {
                       known_.set_up = std::max(known_.set_up, done);
                     });
    }
    if (one_in(64) && happens(spec_.put, draws_)) return read_during_sweep();
    const SharedCall drawn =
        draw_call(draws_, {spec_.keys.value(), spec_.put.value().per_million,
                           spec_.value_bytes.value(), known_.revision, has_users});
    const std::string user(drawn->caller.user);
    if (drawn->caller.password == 0) {
      client_.act_as(user);
      execute(drawn->operation);
      return write_during_password_change(drawn->operation);
    }
    if (known_.tokens.contains(user)) return execute_with_token(drawn->operation, user);
    call(service::Authenticate{{user, password_of(drawn->caller)}}, [this](const Response& login) {
      if (const auto* token = login.as<service::Token>()) known_.tokens[token->user] = *token;
    });
  }

  void execute(const kv::Operation& operation, Client::Then then = {},
               std::optional<service::Authorization> token = {}) {
    const auto* grant = std::get_if<kv::Grant>(&operation.what);
    auto on_end = [this, then = std::move(then)](const Response& response) {
      ++counts_.calls;
      if (then) then(response);
    };
    call(grant ? service::Request(service::GrantLease{grant->lease, grant->seconds})
               : service::Execute(operation),
         std::move(on_end), std::move(token));
  }

  void execute_with_token(const kv::Operation& operation, const std::string& user) {
    const auto on_end = [this, user](const Response& response) {
      if (response.error && response.error->code == service::Code::kUnauthenticated)
        known_.tokens.erase(user);
    };
    execute(operation, on_end, known_.tokens.at(user));
  }

  // If `sent` changes a password, sends a write with that user's old token right behind it. The
  // member still accepts the token, but the write comes after the new password in the Raft log.
  void write_during_password_change(const kv::Operation& sent) {
    const auto* change = std::get_if<kv::ChangeRules>(&sent.what);
    const auto* set = change ? std::get_if<kv::SetUser>(&change->what) : nullptr;
    if (set && known_.tokens.contains(std::string(set->user)))
      execute_with_token({kv::Put{any_key()}}, std::string(set->user));
  }

  // The store answers a large delete first, and removes (sweeps) the keys afterwards. This function
  // sends such a delete, and during the sweep reads and watches the key that is swept last.
  void read_during_sweep() {
    std::vector<std::string> keys(std::min<std::size_t>(spec_.keys.value(), 12));
    kv::Transaction fill;
    for (std::size_t i = 0; i < keys.size(); ++i)
      fill.success.push_back({kv::Put{keys[i] = call_key(i)}});
    const service::CreateWatch last{.key = keys.back()};
    const std::uint64_t stream = client_.call(
        service::OpenWatchStream(), {.timeout = spec_.timeout.value(), .member = member_});
    client_.send(stream, last);
    execute({fill});
    execute({kv::Delete{{keys.front(), call_key(keys.size())}}},
            [this, stream, last](const Response&) {
              execute({kv::Range{.keys = {last.key, {}}, .serializable = true}});
              client_.send(stream, service::RequestProgress());
              client_.send(stream, last);
            });
  }
};

class KeeperProgram final : public StoreProgram {
  using StoreProgram::StoreProgram;

  // Renews a random lease. In every third phase of 12 s, a lease is only queried and not renewed,
  // so that leases also expire after they have been kept alive.
  void step(std::uint64_t /*number*/) override {
    const auto phase = static_cast<std::uint64_t>(world_.now().nanoseconds() /
                                                  Duration::seconds(12).nanoseconds());
    const std::uint64_t drawn = 1 + draws_.below(kLeaseIds);
    const auto lease = static_cast<kv::LeaseId>(drawn);
    const auto on_end = [this](const Response& response) {
      const auto* renewed = response.as<service::LeaseRenewed>();
      const auto* info = response.as<service::LeaseInfo>();
      if ((renewed && renewed->seconds > 0) || (info && info->time.granted > 0))
        ++counts_.keep_alives;
    };
    if ((phase + drawn) % 3 == 0) return void(call(service::GetLease{lease}, on_end));
    const std::uint64_t stream = call(service::OpenKeepAliveStream(), on_end);
    client_.send(stream, service::RenewLease{lease});
    client_.half_close(stream);
  }
};

// Puts keys with a ttl, renews them, and uses their leases as a client of etcd's API could. The
// keys are those of CallProgram, which overwrites and deletes them in every other way.
class ExpiringProgram final : public StoreProgram {
  using StoreProgram::StoreProgram;

  void step(std::uint64_t number) override {
    if (world_.config().has_users) client_.act_as(draw_caller(draws_).user);
    const std::string key = any_key();
    const std::string other = any_key();
    const std::string value = std::to_string(number);
    const kv::Put put{.key = key, .value = value, .ttl = any_ttl()};
    if (one_in(3)) return renew(key);
    if (one_in(4)) return use_lease(key, other);
    if (one_in(2)) return execute({put});
    kv::Transaction all{.success = {{put}}};
    if (one_in(2)) all.compares.push_back({.keys = {key, {}}, .target = kv::Target::kRevision});
    if (other != key) all.success.push_back({kv::Put{.key = other, .ttl = any_ttl()}});
    execute({all});
  }

  std::int64_t any_ttl() { return static_cast<std::int64_t>(draws_.between(1, 4)); }

  void execute(const kv::Operation& operation) {
    call(service::Execute(operation), [this](const Response& response) {
      ++counts_.calls;
      if (const auto* done = response.as<service::Executed>()) written_ = done->outcome->revision;
    });
  }

  void renew(const std::string& key) {
    service::RenewKey renewal{key};
    if (one_in(2)) renewal.revisions = {written_};
    call(std::move(renewal), [this](const Response& response) {
      const auto* renewed = response.as<service::KeyRenewed>();
      if (renewed && renewed->seconds > 0) ++counts_.keep_alives;
    });
  }

  // Reads the lease of `key`, and then attaches `other` to that lease, or revokes the lease.
  void use_lease(const std::string& key, const std::string& other) {
    const auto then = [this, other, revokes = one_in(4)](const Response& response) {
      const auto* found = response.part<kv::Ranged>();
      if (found == nullptr || found->records.empty()) return;
      const kv::LeaseId lease = found->records.front().fields().lease;
      if (lease == 0) return;
      revokes ? execute({kv::Revoke{lease}}) : execute({kv::Put{.key = other, .lease = lease}});
    };
    call(service::Execute({kv::Range{{key, {}}}}), then);
  }

  kv::Revision written_ = 0;  // by this client's last write
};

// Adds and removes watchers, asks for progress, falls behind, and moves to other members.
class WatchProgram final : public StoreProgram {
  using StoreProgram::StoreProgram;

  void step(std::uint64_t /*number*/) override {
    if (!stream_ || one_in(40) || loses(spec_.lose_answers, counts_.lost_answers)) reconnect();
    std::uint64_t& watcher = watchers_[draws_.below(std::size(watchers_))];
    if (!stream_->has(watcher) && one_in(2)) {
      ++counts_.operations;
      ++unanswered_;
      watcher = stream_->add(draw_watcher(), [this](const std::vector<kv::Event>& events) {
        counts_.watched += events.size();
      });
    } else if (one_in(6)) {
      stream_->remove(watcher);
    } else if (one_in(12)) {
      client_.stop_reading(stream_->call(), some_time());
    }
    if (one_in(4)) client_.send(stream_->call(), service::RequestProgress());
  }

  Duration some_time() { return draws_.between(Duration(), spec_.timeout.value()); }

  // Opens the watch stream. If the stream exists, breaks its connection instead, which makes
  // WatchStream open a new stream. The member that served the old stream notices the break only
  // after a random delay.
  void reconnect() {
    if (world_.config().has_users) client_.act_as(draw_caller(draws_).user);
    if (stream_) return client_.break_connections(some_time());
    stream_.emplace(client_, one_in(2), [this](const service::Reply& reply) { on_reply(reply); });
  }

  service::CreateWatch draw_watcher() {
    service::CreateWatch wanted{.key = any_key(),
                                .interest = {{}, one_in(2), one_in(6), one_in(6)},
                                .takes_fragments = true};
    const std::uint64_t shape = draws_.below(8);  // shapes above 4 watch a single key
    if (shape == 0) wanted.key = kv::kNoEnd;
    if (shape <= 1) wanted.end = kv::kNoEnd;
    if (shape == 2) ++(wanted.end = wanted.key).back();  // a prefix
    if (shape == 3 || shape == 4) {
      wanted.end = any_key();
      if (wanted.end < wanted.key) std::swap(wanted.key, wanted.end);
    }
    if (!one_in(4)) wanted.from = known_.revision + 8 - static_cast<kv::Revision>(draws_.below(32));
    return wanted;
  }

  void on_reply(const service::Reply& reply) {
    const auto* refused = std::get_if<service::WatchRefused>(&reply.body);
    const auto* ended = std::get_if<service::WatchEnded>(&reply.body);
    if ((refused && refused->reason.ends_with("permission denied")) ||
        (ended && !ended->reason.empty()))
      ++counts_.denied;
    // Count only the replies to new watchers. A watcher that resumes on a new stream gets such a
    // reply too, but is not a new operation.
    if (unanswered_ == 0 || !(refused || is_any_of<service::WatchCreated>(reply.body))) return;
    --unanswered_;
    ++counts_.answered;
    ++(refused ? counts_.store_refusals : counts_.store_successes);
  }

  std::optional<WatchStream> stream_;
  std::uint64_t watchers_[4] = {};
  std::uint64_t unanswered_ = 0;  // new watchers that have had no reply yet
};

}  // namespace

std::unique_ptr<StoreClient> make_store_client(Cluster& cluster, ClientId id,
                                               const ClientsSpec& spec, StoreKnowledge& known) {
  if (spec.watchers) return std::make_unique<WatchProgram>(cluster, id, spec, known);
  if (spec.expiring) return std::make_unique<ExpiringProgram>(cluster, id, spec, known);
  if (spec.keepers) return std::make_unique<KeeperProgram>(cluster, id, spec, known);
  return std::make_unique<CallProgram>(cluster, id, spec, known);
}

}  // namespace vesper::sim
