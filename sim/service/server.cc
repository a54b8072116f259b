#include "sim/service/server.h"

#include "sim/service/converter.h"
#include "sim/world/acting_node.h"

namespace vesper::sim {

namespace {

// A node reserves at least this many bytes for heap fragmentation (policy::kUncountedBytes), so
// this much fragmentation does not reduce the node's usable memory.
constexpr std::uint64_t kAllowedGaps = std::uint64_t{16} << 20;

bool is_fragmented(const WorldConfig& config) {
  return config.memory_swing != 0 && config.seed % 8 == 0;
}

std::size_t size_of(Range<std::uint64_t> number) {
  return static_cast<std::size_t>(number.value());
}

}  // namespace

service::Config service_config_of(const ServiceSpec& spec, const WorldConfig& world, NodeId node) {
  service::Config config{.token_seconds = spec.token_seconds.value(),
                         .renews_tokens = spec.renews_tokens,
                         .accepts_passwords = spec.accepts_passwords(node),
                         .stream_bytes = size_of(spec.stream_bytes),
                         .watch_message_bytes = spec.message_bytes.value(),
                         .unsent_bytes = size_of(spec.window_bytes),
                         .keep_alive_window = size_of(spec.keep_alive_window),
                         .short_event_bytes = spec.short_event_bytes.value(),
                         .bcrypt_cost = spec.bcrypt ? 4 : 0,
                         .remembered_max = size_of(spec.tokens_max)};
  if (spec.converts_snapshots) {
    config.choose_converter = [sessions = world.node.sessions](const kv::Users&) {
      return std::make_unique<SimConverter>(sessions);
    };
  }
  if (is_fragmented(world)) config.measure_fragmentation = [] { return kAllowedGaps; };
  return config;
}

Server::Server(Cluster& cluster, NodeId id)
    : cluster_(cluster),
      world_(cluster.world),
      id_(id),
      draws_(cluster.draws(Cluster::Draws::kServer, id.value())),
      crypto_(cluster.draws(Cluster::Draws::kCrypto, id.value())) {}

std::shared_ptr<Connection> Server::accept() {
  std::erase_if(connections_, [](const auto& each) { return each->is_closed(); });
  return connections_.emplace_back(std::make_shared<Connection>(cluster_, id_, draws_.next()));
}

void Server::post(Duration delay, Input input) {
  world_.after(delay, [this, life = life_, input = std::move(input)] {
    if (life != life_) return;
    if (world_.is_paused(id_)) return held_.push_back(input);
    const ActingNode acting(id_);
    input(*service_);
    world_.wake(id_);
  });
}

// --- The life of the process ---

void Server::on_start() {
  const ServiceSpec& spec = cluster_.spec;
  service::Config config = service_config_of(spec, world_.config(), id_);
  if (facade_ != nullptr) config.choose_converter = facade_->choose_converter;
  if (is_fragmented(world_.config())) fragment_later();
  node::NodeConfig of_node = world_.config().node;
  of_node.store = world_.node(id_).config().store;
  of_node.waiting_requests_max = size_of(spec.requests_max);
  service_.emplace(config, of_node,
                   service::Environment{world_.clock(id_), *this, crypto_, *this, *this, *this});
  if (const std::uint64_t limit = of_node.store.memory_limit)
    lists_.emplace(*service_, static_cast<const service::Replica&>(*this), MemoryPlan(limit),
                   world_.clock(id_), of_node.raft.waits);
  cluster_.observer().on_start(id_);
  service_->start();
}

// Simulates heap fragmentation that comes and goes every few seconds. The usable memory never falls
// below the scenario's lowest memory limit, so the keys still fit.
void Server::fragment_later() {
  post(draws_.between(Duration::seconds(1), Duration::seconds(4)), [this](service::Service&) {
    fragment_later();
    if (store() == nullptr) return;
    const std::uint64_t spare = memory().limit - world_.config().node.store.memory_limit;
    gaps_ = gaps_ == 0 ? draws_.below(spare + 1) : 0;
    report(pressure_);
  });
}

void Server::on_answer(RequestId id, const node::Answer& answer) {
  if (!service_) return;
  cluster_.observer().on_answer(id_, id, answer);
  const auto* called = std::get_if<node::Called>(&answer);
  if (called != nullptr && lists_) send_slowly(id, called->outcome);
  service_->on_answer(id, answer);
}

void Server::send_slowly(RequestId id, const std::shared_ptr<const kv::Outcome>& outcome) {
  // Without slow readers, charge each record far more than its real size, so that a few records
  // already fill the memory budget for unread results.
  const bool has_slow_readers = cluster_.spec.slow_readers.value() > 0;
  const std::uint64_t own = has_slow_readers ? kv::kReferenceBytes : 1024;
  UnsentLists::Sizes sizes;
  const auto count = [&](const std::vector<kv::Record>& records) {
    for (const kv::Record& each : records) sizes = {sizes.own + own, sizes.shared + each.memory()};
  };
  for (const auto& part : outcome->parts) {
    if (const auto* list = std::get_if<kv::Ranged>(&part)) count(list->records);
    if (const auto* deleted = std::get_if<kv::Deleted>(&part)) count(deleted->previous);
  }
  if (sizes.own < 2 * own) return;
  lists_->add(id, outcome, sizes);
  const Duration time = draws_.between(Duration(), Duration::seconds(has_slow_readers ? 6 : 2));
  if (has_slow_readers && draws_.below(4) != 0)
    post(time / 2, [this, id](service::Service&) { lists_->read(id); });
  post(time, [this, id](service::Service&) { lists_->remove(id); });
}

// Checks the service's invariants now and then. The check takes longer with more open calls, so it
// then runs less often. With real clients (facade_ is set), the check is skipped so as not to slow
// them down.
void Server::verify_if_due() {
  constexpr std::size_t kLeastRuns = 16;
  const service::Service::Usage held = service_->usage();
  if (facade_ != nullptr || ++unverified_runs_ < kLeastRuns + held.calls) return;
  unverified_runs_ = 0;
  service_->verify();
}

void Server::after_turn() {
  if (!service_) return;
  cluster_.observer().before_run(id_);
  service_->run();
  verify_if_due();
  cluster_.faults.end_waits();
  VESPER_CHECK(pressure_.fragmentation ==
               (is_fragmented(world_.config()) && store() ? kAllowedGaps : 0));
  if (lists_) lists_->check_after_run(pressure_);
  cluster_.observer().after_run(id_, service_->next_deadline());
  if (!service_->is_draining()) return;
  const auto is_sending = [](const auto& each) { return each->is_sending(); };
  if (!service_->may_exit(std::any_of(connections_.begin(), connections_.end(), is_sending)))
    return;
  stop(true);
  world_.after({}, [this, life = life_] {
    if (life == life_) world_.exit(id_);
  });
}

Instant Server::next_deadline() const {
  return service_ ? service_->next_deadline() : Instant::never();
}

void Server::on_resume() {
  for (const Input& input : std::exchange(held_, {})) input(*service_);
}

void Server::on_terminate() {
  if (!service_) return;
  post({}, [this](service::Service& running) {
    if (running.is_draining()) return;
    cluster_.marks.hit("graceful stop");
    cluster_.observer().on_drain(id_);
    for (const auto& each : connections_) each->go_away();
    running.drain();
  });
}

void Server::stop(bool is_graceful) {
  if (!service_) return;
  cluster_.observer().on_stop(id_, is_graceful);
  service_->stop();
  on_crash();
}

void Server::on_crash() {
  ++life_;
  held_.clear();
  lists_.reset();
  pressure_ = {};
  gaps_ = 0;
  service_.reset();
  for (const auto& each : std::exchange(connections_, {})) each->close();
}

// --- The service's environment ---

RequestId Server::submit(const node::Request& request) {
  const RequestId id = world_.submit(id_, request);
  cluster_.observer().on_submit(id_, id, request);
  return id;
}

void Server::report(node::MemoryPressure pressure) {
  pressure_ = pressure;
  pressure.fragmentation += gaps_;
  cluster_.observer().on_fragmentation(id_, pressure.fragmentation);
  world_.report(id_, pressure);
}

ClusterVersion Server::cluster_version() const {
  return world_.node(id_).machine()->version();
}

const kv::Store* Server::store() const {
  const kv::StateMachine* const machine = world_.node(id_).machine();
  return machine == nullptr ? nullptr : &machine->store();
}

std::string Server::address_of(const raft::Member& member) const {
  const bool needs_url = facade_ != nullptr && !member.address.contains("://");
  return needs_url ? facade_->urls.at(member.id.value()) : sim::address_of(member);
}

Result<std::string> Server::normalize(std::string_view address) const {
  if (facade_ != nullptr) return facade_->normalize(address);
  if (address.empty()) return Error();
  return std::string(address);
}

void Server::begin(const std::string& password, const std::string& salt) {
  cluster_.observer().on_hash(id_, password, salt);
  post(draws_.between(Duration::milliseconds(5), Duration::milliseconds(80)),
       [key = slow_hash(password, salt)](service::Service& running) { running.on_hashed(key); });
}

RequestId Server::relay(NodeId leader, const node::Request& change,
                        const service::Authorization& authorization) {
  const RequestId id = world_.new_request_id();
  cluster_.observer().on_submit(id_, id, change);
  cluster_.observer().on_relay(id_, authorization);
  const auto answer = [this, id, life = life_](const node::Answer& said) {
    if (life == life_) post({}, [this, id, said](service::Service&) { on_answer(id, said); });
  };
  if (!cluster_.server(leader).is_listening() || !world_.is_connected(id_, leader)) {
    answer(node::Rejected());
    return id;
  }
  cluster_.marks.hit("change relayed to the leader");
  node::Request copy = change;
  const auto address = std::make_shared<std::string>();
  if (auto* add = std::get_if<node::AddMember>(&copy)) add->address = *address = add->address;
  if (auto* move = std::get_if<node::MoveMember>(&copy)) move->address = *address = move->address;
  const auto call =
      std::make_shared<ClientCall>(ClientCall{++cluster_.last_id, service::AskNode{copy}, address});
  const auto said = std::make_shared<node::Answer>(node::Unknown());
  const std::shared_ptr<Connection> connection = cluster_.server(leader).accept();
  connection->open(
      {++cluster_.last_id, call, {{authorization, std::string(kv::kRoot)}}, leader, true},
      {[said](const service::Reply& reply) { *said = std::get<node::Answer>(reply.body); },
       [said, answer](const service::Ending& ending, Connection::Cause /*cause*/) {
         if (!ending.error || ending.effect == service::Effect::kPossible) return answer(*said);
         if (ending.error->code == service::Code::kUnavailable) return answer(node::Rejected());
         answer(node::Impossible{ending.error->message});
       }});
  world_.after(world_.config().node.request_timeout * 2, [connection] { connection->reset(); });
  return id;
}

}  // namespace vesper::sim
