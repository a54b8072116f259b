#include "sim/serve/remote_clients.h"

namespace vesper::sim {

namespace {

// The longest wait for the first election. After this time, the program starts without a leader.
constexpr Duration kFirstElectionTime = Duration::milliseconds(250);
// The run goes on this long after a Stop, so that requests in flight can arrive.
constexpr Duration kLastRequestsTime = Duration::milliseconds(100);
constexpr Duration kLoopbackDelay = Duration::microseconds(50);

template <class Spec, class Field, class Value>
void replace_default(Spec& spec, Field Spec::*field, Value value) {
  if (spec.*field == Spec().*field) spec.*field = value;
}

void use_real_defaults(ClusterSpec& cluster, ServiceSpec& service) {
  // Clients cannot notice a comparison of states, which would only take the one core's time.
  replace_default(cluster, &ClusterSpec::check_interval, Duration());
  replace_default(cluster.store, &StoreSpec::slice_pause, node::StoreOptions().slice_pause);
  replace_default(service, &ServiceSpec::call_slots, 1024U);
  replace_default(service, &ServiceSpec::requests_max, 4096U);
  replace_default(service, &ServiceSpec::short_event_bytes, service::Config().short_event_bytes);
  // Keep the Raft log short, because the simulated disks take memory. Clients cannot notice this.
  replace_default(cluster, &ClusterSpec::snapshot_entries, 50'000U);
  replace_default(cluster, &ClusterSpec::snapshot_bytes, 16U << 20);
  replace_default(cluster, &ClusterSpec::trailing_entries, 5'000U);
}

}  // namespace

RunResult run_for_remote_clients(Scenario scenario, const RunOptions& options) {
  use_real_defaults(scenario.cluster,
                    scenario.service ? *scenario.service : scenario.service.emplace());
  scenario.cluster.preformed = true;
  scenario.cluster.named = false;  // named members would publish made-up URLs to real clients
  scenario.duration = Duration::seconds(std::int64_t{10} * 365 * 24 * 3600);
  return run_live_scenario(scenario, options);
}

RemoteClients::RemoteClients(Cluster& cluster, const Facade& facade) : cluster_(cluster) {
  for (Server* const each : cluster.servers) each->set_facade(facade);
}

// --- The run ---

std::optional<Violation> RemoteClients::after_event() {
  World& world = cluster_.world;
  const std::uint32_t initial_size = world.config().nodes;
  if (phase_ == Phase::kNew) {
    phase_ = Phase::kElecting;
    tick();
    world.fire_timer(NodeId(static_cast<std::uint32_t>((world.config().seed - 1) % initial_size)));
  }
  if (phase_ == Phase::kElecting &&
      (world.now() >= Instant() + kFirstElectionTime ||
       std::ranges::all_of(std::span(cluster_.servers).first(initial_size), &Server::is_ready)))
    phase_ = Phase::kServing;
  return std::nullopt;
}

// Keeps an event in the queue. Otherwise the run would end when, for example, all members are down.
void RemoteClients::tick() {
  cluster_.world.after(kFirstElectionTime, [this] { tick(); });
}

bool RemoteClients::take_input(Instant next) {
  if (phase_ != Phase::kServing) return false;
  std::optional<recording::Arrival> arrival = await(++turn_, next);
  if (!arrival) return false;
  World& world = cluster_.world;
  world.advance_to(std::clamp(Instant() + arrival->at, world.now(), next));
  const auto bytes = std::make_shared<const std::string>(std::move(arrival->input));
  world.stir(hash64(as_bytes(*bytes)));
  apply(recording::decode_input(*bytes).value_or(Input()), bytes);
  return true;
}

void RemoteClients::stop() {
  phase_ = Phase::kStopping;
  for (auto& [id, remote] : remotes_) remote.connection->reset();
  cluster_.faults.stop();
  cluster_.world.after(kLastRequestsTime, [this] { is_done_ = true; });
}

// --- Connections and calls ---

const Connection* RemoteClients::find(std::uint64_t connection) const {
  const auto found = remotes_.find(connection);
  return found == remotes_.end() ? nullptr : found->second.connection.get();
}

void RemoteClients::apply(Input input, const std::shared_ptr<const std::string>& bytes) {
  if (is_any_of<inputs::Stop>(input.what)) return stop();
  if (is_any_of<inputs::Control>(input.what)) return control(input);
  if (const auto* to = std::get_if<inputs::Connect>(&input.what))
    return connect(input.connection, to->member);
  if (!remotes_.contains(input.connection)) return;
  Remote& remote = remotes_.at(input.connection);
  if (is_any_of<inputs::Open>(input.what)) return open(remote, std::move(input), bytes);
  Connection& connection = *remote.connection;
  if (is_any_of<inputs::Disconnect>(input.what)) {
    if (!connection.is_broken()) connection.reset();
    VESPER_CHECK(remote.calls.empty());
    return void(remotes_.erase(input.connection));
  }
  if (!remote.calls.contains(input.call)) return;
  const std::uint64_t id = remote.calls.at(input.call);
  if (const auto* message = std::get_if<service::Message>(&input.what))
    return connection.send(id, *message);
  if (const auto* read = std::get_if<inputs::Read>(&input.what))
    return connection.acknowledge(id, static_cast<std::size_t>(read->bytes));
  if (is_any_of<inputs::HalfClose>(input.what)) return connection.half_close(id);
  connection.cancel(id);
  finish(remote, input.call, service::RpcError{service::Code::kCancelled, "cancelled"});
}

void RemoteClients::control(const Input& input) {
  const auto& request = std::get<inputs::Control>(input.what);
  const Status begun =
      controller_->carry_out(request, [this, input] { on_end(input.connection, input.call, {}); });
  if (begun.ok()) return on_control(request);
  on_end(input.connection, input.call,
         {service::RpcError{service::Code::kInvalidArgument, begun.error().message}});
}

void RemoteClients::connect(std::uint64_t id, NodeId member) {
  if (member.value() >= cluster_.servers.size() || !cluster_.server(member).is_listening()) return;
  const Remote remote{member, "connection " + std::to_string(id), cluster_.server(member).accept()};
  remote.connection->set_outside_client(remote.name);
  remote.connection->set_delay(DelaySpec{.min = kLoopbackDelay});
  remotes_.emplace(id, remote);
}

void RemoteClients::open(Remote& remote, Input input,
                         const std::shared_ptr<const std::string>& bytes) {
  if (remote.connection->is_broken()) return;
  if (!remote.connection->takes_calls())
    return on_end(input.connection, input.call, {service::server_stopped()});
  auto& [request, options] = std::get<inputs::Open>(input.what);
  const auto call =
      std::make_shared<ClientCall>(ClientCall{++cluster_.last_id, std::move(request), bytes});
  if (const auto* execute = call->as<service::Execute>())
    call->decoded = copy_call(as_text(execute->operation), {});
  remote.calls.emplace(input.call, call->id);
  cluster_.world.audience().tell<&WorldObserver::on_call_step>(
      cluster_.world.now(), CallStep{call->id, CallStep::Began{*call}, remote.name});
  const std::uint64_t connection = input.connection;
  const std::uint64_t number = input.call;
  on_open(number);
  remote.connection->open(
      {call->id, call, std::move(options), remote.member},
      {[=, this](const service::Reply& reply) { on_reply(connection, number, reply); },
       [=, this, &remote](const service::Ending& ending, Connection::Cause cause) {
         finish(remote, number, ending.error);
         if (cause != Connection::Cause::kBroken) on_end(connection, number, ending);
       }});
}

void RemoteClients::finish(Remote& remote, std::uint64_t call,
                           const std::optional<service::RpcError>& error) {
  cluster_.world.audience().tell<&WorldObserver::on_call_step>(
      cluster_.world.now(),
      CallStep{remote.calls.at(call), CallStep::Finished{error}, remote.name});
  remote.calls.erase(call);
}

std::uint64_t RemoteClients::input_number_of(std::uint64_t call) const {
  for (const auto& [connection, remote] : remotes_) {
    for (const auto& [number, id] : remote.calls) {
      if (id == call) return number;
    }
  }
  return 0;
}

}  // namespace vesper::sim
