#include "sim/clients/client.h"

#include "sim/clients/retries.h"
#include "sim/service/server.h"

namespace vesper::sim {

constexpr int kGoAttempts = 100;
constexpr Duration kGoBackoff = Duration::milliseconds(25);
// The retry limit and backoff of clients without ClientOptions::rotates. To keep the simulation
// fast, these clients retry less than etcd's Go client, whose values are kGoAttempts and
// kGoBackoff.
constexpr int kCallAttempts = 5;
constexpr Duration kCallBackoff = Duration::milliseconds(100);

Client::Client(Cluster& cluster, std::uint64_t id, ClientOptions options)
    : cluster_(cluster),
      id_(id),
      options_(std::move(options)),
      draws_(cluster.draws(Cluster::Draws::kClient, id)) {
  renew_token();
}

void Client::tell(std::uint64_t id, const CallStep::What& what) const {
  const Observers& audience = cluster_.world.audience();
  if (!audience.is_heard<&WorldObserver::on_call_step>()) return;
  const std::string name = cluster_.client_name(id_);
  audience.tell<&WorldObserver::on_call_step>(cluster_.world.now(), CallStep{id, what, name});
}

// --- The process ---

void Client::run(const std::function<void()>& step) {
  is_paused_ ? held_.push_back(step) : step();
}

void Client::after(Duration delay, std::function<void()> step) {
  cluster_.world.after(delay, [this, life = life_, step = std::move(step)] {
    if (life == life_) run(step);
  });
}

void Client::pause(Duration time) {
  if (std::exchange(is_paused_, true)) return;
  note("is paused", time);
  cluster_.world.after(time, [this, life = life_] {
    if (life == life_) wake();
  });
}

void Client::pause() {
  if (!std::exchange(is_paused_, true)) note("is paused");
}

void Client::resume() {
  if (is_paused_) note("goes on");
  wake();
}

void Client::wake() {
  is_paused_ = false;
  for (const auto& step : std::exchange(held_, {})) run(step);
}

void Client::break_connections(Duration silence) {
  member_.reset();
  for (const auto& [member, each] : std::exchange(connections_, {})) {
    if (each) each->reset(silence);
  }
}

void Client::crash(Duration silence) {
  note("exits");
  const std::optional gone = service::RpcError{service::Code::kCancelled, "the client is gone"};
  for (const auto& [id, open] : calls_) tell(id, CallStep::Finished{gone});
  ++life_;
  is_paused_ = false;
  held_.clear();
  calls_.clear();
  break_connections(silence);
  token_.reset();
  renew_token();
}

// --- Calls ---

Client::Open* Client::find(std::uint64_t id) {
  const auto found = calls_.find(id);
  return found == calls_.end() ? nullptr : &found->second;
}

std::uint64_t Client::call(service::Request request, CallSettings settings, Then then) {
  const std::uint64_t id = ++cluster_.last_id;
  const auto made =
      std::make_shared<ClientCall>(ClientCall{id, std::move(request), settings.bytes});
  if (const auto* execute = made->as<service::Execute>())
    made->decoded = copy_call(as_text(execute->operation), {},
                              cluster_.world.config().node.store.request_limits());
  tell(id, CallStep::Began{*made});
  if (settings.timeout) {
    after(*settings.timeout + options_.timer_lag,
          [this, id] { finish(id, service::deadline_exceeded()); });
  }
  calls_.emplace(id,
                 Open{std::move(settings), std::move(then), cluster_.world.now(), {.call = made}});
  made->as<service::Authenticate>() ? begin(id) : log_in_and_begin(id);
  return id;
}

void Client::send(std::uint64_t id, const service::Message& message) {
  Open* const open = find(id);
  if (open == nullptr || open->is_half_closed) return;
  open->connection ? open->connection->send(open->attempt.id, message)
                   : open->unsent.push_back(message);
}

void Client::half_close(std::uint64_t id) {
  Open* const open = find(id);
  if (open && !std::exchange(open->is_half_closed, true) && open->connection)
    open->connection->half_close(open->attempt.id);
}

void Client::cancel(std::uint64_t id) {
  finish(id, service::RpcError{service::Code::kCancelled, "context canceled"});
}

void Client::stop_reading(std::uint64_t id, Duration time) {
  if (Open* const open = find(id)) {
    open->reads_at = cluster_.world.now() + time;
    note("does not read its stream", time);
  }
  after(time, [this, id] { read(id); });
}

void Client::finish(std::uint64_t id, std::optional<service::RpcError> error,
                    std::optional<service::Effect> effect) {
  const auto found = calls_.extract(id);
  if (!found) return;
  Open& open = found.mapped();
  tell(id, CallStep::Finished{error});
  if (open.connection) open.connection->cancel(open.attempt.id);
  if (open.then) open.then({std::move(error), std::move(open.reply), effect});
}

// --- Logins ---

void Client::renew_token() {
  must_log_in_ = options_.login == ClientOptions::Login::kToken ||
                 (options_.login == ClientOptions::Login::kOneToken && !token_);
}

void Client::log_in(const service::Token& token, const std::string& password) {
  options_.user = token.user;
  options_.login = ClientOptions::Login::kToken;
  options_.password = [password] { return password; };
  token_ = token;
  must_log_in_ = false;
}

void Client::log_in_and_begin(std::uint64_t id) {
  if (!must_log_in_) return begin(id);
  call(service::Authenticate{{options_.user, options_.password()}},
       {.timeout = Duration::seconds(3)}, [this, id](const Response& response) {
         if (response.error && response.error != service::not_enabled())
           return finish(id, response.error);
         must_log_in_ = false;
         if (const auto* token = response.as<service::Token>()) token_ = *token;
         begin(id);
       });
}

service::Credentials Client::credentials() const {
  service::Credentials said{.client = id_};
  if (token_) said.authorization = *token_;
  if (options_.login == ClientOptions::Login::kCertificate) said.certificate = options_.user;
  if (options_.login == ClientOptions::Login::kPassword)
    said.authorization = service::Password{options_.user, options_.password()};
  return said;
}

// --- Attempts ---

bool Client::connect(Open& open) {
  const std::vector<raft::Member>& all = cluster_.world.members().members();
  if (options_.rotates && !open.settings.member) {
    return std::ranges::any_of(all, [&](const raft::Member&) {
      return connect_to(open, all[static_cast<std::size_t>(rotation_++ % all.size())].id);
    });
  }
  if (!member_ || options_.spreads_calls)
    member_ = all[static_cast<std::size_t>(draws_.below(all.size()))].id;
  return connect_to(open, open.settings.member.value_or(*member_));
}

bool Client::connect_to(Open& open, NodeId member) {
  open.attempt.member = member;
  std::shared_ptr<Connection>& connection = connections_[member];
  if (!connection || !connection->takes_calls()) {
    if (member.value() >= cluster_.servers.size() || !cluster_.server(member).is_listening() ||
        !cluster_.faults.connects(cluster_.client_name(id_), member) ||
        !ClientPath{options_.region, member}.passes(cluster_.world)) {
      member_.reset();
      return false;
    }
    connection = cluster_.server(member).accept();
    connection->set_delay(options_.delay);
    connection->set_region(options_.region);
  }
  open.connection = connection;
  return true;
}

void Client::begin(std::uint64_t id) {
  Open* const open = find(id);
  if (open == nullptr) return;
  if (!connect(*open)) return after(kCallBackoff, [this, id] { begin(id); });
  Attempt& attempt = open->attempt;
  attempt.id = ++cluster_.last_id;
  attempt.options = {.credentials = credentials(),
                     .needs_leader = open->settings.needs_leader,
                     .rotates = options_.rotates};
  if (const auto& other = open->settings.authorization)
    attempt.options.credentials = {*other, {}, id_};
  if (const auto timeout = open->settings.timeout) {
    attempt.options.timeout =
        std::max(open->began + *timeout - cluster_.world.now(), Duration::milliseconds(1));
  }
  open->connection->open(
      attempt,
      {[this, id](const service::Reply& reply) { run([this, id, reply] { on_reply(id, reply); }); },
       [this, id](const service::Ending& ending, Connection::Cause cause) {
         run([this, id, ending, cause] { on_end(id, ending, cause); });
       }});
  for (const service::Message& message : std::exchange(open->unsent, {}))
    open->connection->send(attempt.id, message);
  if (open->is_half_closed) open->connection->half_close(attempt.id);
}

void Client::on_reply(std::uint64_t id, const service::Reply& reply) {
  Open* const open = find(id);
  if (open == nullptr) return;
  // gRPC clients accept messages of up to 4 MiB, which is 8/3 of the service's default limit of 1.5
  // MiB. A scenario may change the service's limit, so the client's limit scales with it.
  if (is_any_of<service::WatchEvents>(reply.body) &&
      size_of(reply) > cluster_.spec.message_bytes.value() * 8 / 3) {
    return finish(id,
                  service::RpcError{service::Code::kResourceExhausted, "the message is too large"});
  }
  open->reply = reply;
  open->unread_bytes += size_of(reply);
  read(id);
  // Call a copy of the callback: the callback may cancel the call, which destroys the original.
  if (open->settings.on_reply) CallSettings(open->settings).on_reply(reply);
}

void Client::read(std::uint64_t id) {
  Open* const open = find(id);
  if (open == nullptr || cluster_.world.now() < open->reads_at) return;
  if (open->unread_bytes <= cluster_.spec.window_bytes.value() / 2) return;
  open->connection->acknowledge(open->attempt.id, std::exchange(open->unread_bytes, 0));
}

// etcd's Go client pauses only after every Nth attempt, where N is the size of a quorum.
std::optional<Duration> Client::backoff(const Open& open) const {
  if (open.attempts == (options_.rotates ? kGoAttempts : kCallAttempts)) return std::nullopt;
  if (!options_.rotates) return kCallBackoff;
  const auto quorum = static_cast<int>(cluster_.world.members().members().size() / 2 + 1);
  return open.attempts % quorum == 0 ? kGoBackoff : Duration();
}

void Client::on_end(std::uint64_t id, const service::Ending& ending, Connection::Cause cause) {
  Open* const open = find(id);
  if (open == nullptr) return;
  open->connection.reset();
  if (!ending.error) return finish(id, {});
  const ClientCall& asked = *open->attempt.call;
  if (cause == Connection::Cause::kRefused && !asked.takes_messages()) return begin(id);
  if (asks_for_login(ending.error->message) && !open->settings.authorization) renew_token();
  if (ending.error == service::no_leader() && draws_.below(2) == 0) member_.reset();
  const Retry retry =
      open->reply || !open->settings.repeats ? Retry::kNo : retry_after(*ending.error, asked);
  ++open->attempts;
  const std::optional<Duration> pause = backoff(*open);
  if (retry == Retry::kNo || (retry == Retry::kAfterLogin && !must_log_in_) || !pause) {
    if (cause != Connection::Cause::kStatus) return finish(id, ending.error);
    return finish(id, ending.error, ending.effect);
  }
  cluster_.marks.hit("call repeated by its library");
  if (cause == Connection::Cause::kStatus) cluster_.observer().on_retry(open->attempt, ending);
  after(*pause,
        [this, id, retry] { retry == Retry::kAfterLogin ? log_in_and_begin(id) : begin(id); });
}

}  // namespace vesper::sim
