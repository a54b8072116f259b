#include "sim/clients/crowd.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "sim/clients/calls.h"
#include "sim/world/answers.h"
#include "sim/world/draws.h"

namespace vesper::sim {

namespace {

constexpr std::int64_t kKilosecond = 1'000'000'000'000;  // ns
constexpr std::uint64_t kGaps = 1;
// So many clients share an address, and so their sessions have the same owner.
constexpr std::uint32_t kClientsAtOneAddress = 3;
// An operation fails after so many redirects, because two nodes may name each other as the leader.
constexpr std::uint64_t kRedirectsMax = 10;

// The number for the draws of a request's way. Each redirect leads to new draws.
std::uint64_t leg_of(const OpenOperation& operation) {
  return operation.number | (operation.redirects << 48);
}

}  // namespace

Crowd::Crowd(World& world, Cluster* cluster)
    : world_(world),
      random_(world.config().seed),
      delay_(world.config().network.delay),
      nodes_(world.config().all_nodes()),
      crowds_(world.config().clients),
      has_users_(world.config().has_users) {
  for (std::uint32_t crowd = 0; crowd < crowds_.size(); ++crowd) {
    VESPER_CHECK(crowds_[crowd].keys.value() > 0);
    for (std::uint64_t i = 0; i < crowds_[crowd].count.value(); ++i) {
      // Keyed by crowd and position, so that adding crowds or clients does not change the others.
      const std::uint64_t drawn_for = (std::uint64_t{crowd} + 1) << 32 | i;
      RandomStream gaps(random_, {Purpose::kClient, drawn_for, kGaps});
      const NodeId leader(static_cast<std::uint32_t>(gaps.below(nodes_)));
      clients_.push_back({.crowd = crowd, .drawn_for = drawn_for, .gaps = gaps, .leader = leader});
      const ClientId id = world.new_client();
      if (crowds_[crowd].uses_store())
        clients_.back().of_store = make_store_client(*cluster, id, crowds_[crowd], known_);
      if (const auto& only = crowds_[crowd].only) {
        std::copy_if(only->rbegin(), only->rend(), std::back_inserter(clients_.back().listed),
                     [i](const ClientTurn& turn) { return turn.client == i; });
      }
    }
  }
  world.attach(*this);
}

void Crowd::stop_store_clients() {
  for (const Client& client : clients_) {
    if (client.of_store) client.of_store->stop();
  }
}

RandomStream Crowd::draws(std::uint64_t drawn_for, std::uint64_t number, Concern concern) const {
  const std::uint64_t which = number * 3 + static_cast<std::uint64_t>(concern);
  return {random_, {Purpose::kClientDelay, drawn_for, which}};
}

Duration Crowd::way(const OpenOperation& operation, Way way) const {
  const Concern concern = way == Way::kThere ? Concern::kThere : Concern::kBack;
  RandomStream stream = draws(operation.drawn_for, leg_of(operation), concern);
  const ClientsSpec* const crowd = crowd_of(operation);
  const ClientPath path = path_of(operation, way);
  const DelaySpec& own = crowd != nullptr && crowd->delay ? *crowd->delay : delay_;
  const Duration delay = draw_delay(path.region.empty() ? own : path.delay(world_), stream);
  return way == Way::kThere ? delay + operation.late : delay;
}

ClientPath Crowd::path_of(const OpenOperation& operation, Way way) const {
  const ClientsSpec* const crowd = crowd_of(operation);
  return {crowd == nullptr ? std::string_view() : crowd->region, operation.node, way == Way::kBack};
}

bool Crowd::passes(const OpenOperation& operation, Way way) const {
  return path_of(operation, way).passes(world_);
}

// A step's own request asks just one node, and a session's put has its own attempts.
std::optional<NodeId> Crowd::redirect_in(const OpenOperation& operation,
                                         const node::Answer& answer) const {
  if (crowd_of(operation) == nullptr || operation.once ||
      operation.kind == OperationKind::kRegister || operation.redirects == kRedirectsMax)
    return std::nullopt;
  return leader_in(answer);
}

const ClientsSpec* Crowd::crowd_of(const OpenOperation& operation) const {
  const std::uint64_t client = operation.client.value();
  return client < clients_.size() ? &crowds_[clients_[client].crowd] : nullptr;
}

bool Crowd::is_lost(const OpenOperation& operation, Way way) const {
  const ClientsSpec* const crowd = crowd_of(operation);
  if (crowd == nullptr || !may_lose_) return false;
  const bool is_there = way == Way::kThere;
  const std::uint64_t which = leg_of(operation) * 2 + (is_there ? 0 : 1);
  RandomStream losses(random_, {Purpose::kClientLoss, operation.drawn_for, which});
  return happens(is_there ? crowd->lose_requests : crowd->lose_answers, losses);
}

ClientTurn Crowd::begin_turn(std::uint32_t client_index, Instant now) {
  Client& client = clients_[client_index];
  if (!client.listed.empty()) {
    if (!client.is_waiting) client.operations = client.listed.back().draw;
    client.listed.pop_back();
  }
  return {client.drawn_for & UINT32_MAX, now - Instant(), client.operations};
}

std::uint64_t Crowd::turns_in(Duration time) const {
  std::uint64_t per_kilosecond = 0;
  for (const ClientsSpec& each : crowds_) per_kilosecond += each.rate.value().per_kilosecond;
  return per_kilosecond * static_cast<std::uint64_t>(time.nanoseconds() / 1'000'000) / 1'000'000;
}

Duration Crowd::next_gap(std::uint32_t client, Instant now) {
  const ClientsSpec& crowd = crowds_[clients_[client].crowd];
  const auto rate = static_cast<std::int64_t>(crowd.rate.value().per_kilosecond);
  if (rate == 0) return kNever;
  if (crowd.only) {
    ClientTurns& listed = clients_[client].listed;
    while (!listed.empty() && Instant() + listed.back().at < now) listed.pop_back();
    return listed.empty() ? kNever : Instant() + listed.back().at - now;
  }
  const Duration mean =
      Duration::nanoseconds(kKilosecond / rate) * static_cast<std::int64_t>(crowd.count.value());
  return exponential(clients_[client].gaps, mean);
}

std::uint32_t Crowd::next_operation(std::uint32_t client_index) {
  Client& client = clients_[client_index];
  const ClientsSpec& crowd = crowds_[client.crowd];
  VESPER_CHECK(!client.is_waiting);
  client.is_waiting = true;

  const std::uint32_t slot = open_request(client_index);
  OpenOperation& operation = operations_[slot];
  if (crowd.sessions && !client.session.is_registered()) {
    operation.kind = OperationKind::kRegister;
    operation.owner = client_index / kClientsAtOneAddress;  // 0: not known
    if (has_users_) operation.owner = kv::owner_of(kv::kRoot).value();
    return slot;
  }
  operation.id = world_.new_operation();
  RandomStream what = draws(operation.drawn_for, operation.number, Concern::kWhat);
  operation.key = "k" + std::to_string(what.below(crowd.keys.value()));
  const bool is_put = what.chance_ppm(crowd.put.value().per_million);
  operation.kind = is_put ? OperationKind::kPut : OperationKind::kGet;
  operation.value = is_put ? next_value(client_index) : std::string();
  if (what.chance_ppm(crowd.stray.value().per_million)) {
    const NodeId other(static_cast<std::uint32_t>(what.below(nodes_)));
    // A client that knows a leader does not leave it for a machine that answers nobody.
    if (ClientPath{crowd.region, other}.passes(world_)) operation.node = other;
  }
  // Drawn last, so that follower reads do not change the other draws of an operation.
  operation.at_follower = !is_put && what.chance_ppm(crowd.follower_reads.value().per_million);
  if (operation.at_follower) {
    operation.node = NodeId(static_cast<std::uint32_t>(what.below(nodes_)));
  }
  // No client knows the address of a spare that has never run.
  if (!world_.has_begun(operation.node))
    operation.node = NodeId(operation.node.value() % world_.config().nodes);
  // Seldom another user than root: the cluster's progress is judged by these operations.
  if (has_users_ && !(is_put && crowd.sessions) && what.below(8) == 0)
    operation.caller = draw_caller(what);
  if (is_put && crowd.sessions) {
    client.session.begin(operation.id, operation.key, operation.value);
    operation.once = client.session.put()->once;
    client.session.on_try(slot);
  }
  return slot;
}

// --- Attempts of one put ---

RandomStream Crowd::retry_draws(const Client& client) const {
  return {random_, {Purpose::kRetry, client.drawn_for, client.operations}};
}

std::uint32_t Crowd::open_try(std::uint32_t client_index) {
  const std::uint32_t slot = open_request(client_index);
  SessionClient& session = clients_[client_index].session;
  OpenOperation& operation = operations_[slot];
  operation.id = session.put()->id;
  operation.kind = OperationKind::kPut;
  operation.key = session.put()->key;
  operation.value = session.put()->value;
  operation.once = session.put()->once;
  session.on_try(slot);
  return slot;
}

std::optional<std::uint32_t> Crowd::second_try(std::uint32_t client_index) {
  const Client& client = clients_[client_index];
  if (!client.session.put()) return std::nullopt;
  RandomStream twice = retry_draws(client);
  if (!twice.chance_ppm(crowds_[client.crowd].twice.value().per_million)) return std::nullopt;
  const std::uint32_t slot = open_try(client_index);
  if (twice.chance_ppm(500'000)) {
    operations_[slot].node = NodeId(static_cast<std::uint32_t>(twice.below(nodes_)));
  }
  // Like a request that was stuck in a buffer and arrives long after its put is over.
  if (twice.chance_ppm(250'000)) {
    operations_[slot].late = twice.between(Duration(), Duration::seconds(2));
  }
  return slot;
}

std::string Crowd::describe_open() const {
  const auto open = std::ranges::find_if(operations_, &OpenOperation::is_open);
  if (open == operations_.end()) return "a put that waits for its next attempt";
  const std::string what =
      open->kind == OperationKind::kRegister
          ? "the registration of a session"
          : fmt::format("the {} of {:?}", open->kind == OperationKind::kPut ? "put" : "get",
                        open->key);
  return fmt::format("{} by client {} at n{}", what, open->client.value(), open->node.value());
}

bool Crowd::is_retry_due(std::uint32_t client, std::uint32_t operation) const {
  const SessionClient& session = clients_[client].session;
  return session.may_try_again() &&
         static_cast<std::uint32_t>(session.put()->id.value()) == operation;
}

std::uint32_t Crowd::next_try(std::uint32_t client) {
  --pausing_;
  return open_try(client);
}

Crowd::Closed Crowd::close_try(Client& client, std::uint32_t slot, const node::Answer* answer) {
  SessionClient::Ended ended = client.session.on_end(slot, answer);
  for (const std::uint32_t abandoned : ended.abandoned) operations_[abandoned].is_abandoned = true;
  if (ended.is_over) {
    client.is_waiting = false;
    return {.is_over = true, .told = std::move(ended.told)};
  }
  if (!ended.try_again) return {};
  ++pausing_;
  // After a redirect, retry almost at once. Otherwise an election may be in progress.
  const Duration pause_max =
      Duration::milliseconds(answer != nullptr && leader_in(*answer) ? 2 : 200);
  return {.is_over = false,
          .told = {},
          .retry_in = retry_draws(client).between(Duration::microseconds(100), pause_max)};
}

// A JSON string that no other put of the run uses.
std::string Crowd::next_value(std::uint32_t client_index) {
  Client& client = clients_[client_index];
  std::string value = "\"c" + std::to_string(client_index) + '.' + std::to_string(++client.puts);
  const std::uint64_t least = crowds_[client.crowd].value_bytes.value();
  value.resize(std::max(value.size() + 1, static_cast<std::size_t>(least)), '.');
  value.back() = '"';
  return value;
}

std::uint32_t Crowd::single_operation(NodeId node, OperationKind kind, std::string_view key,
                                      std::string_view value) {
  const std::uint32_t slot = open_slot(world_.new_client());
  OpenOperation& operation = operations_[slot];
  operation.id = world_.new_operation();
  operation.drawn_for = 0;
  operation.number = singles_++;
  operation.node = node;
  operation.kind = kind;
  operation.key = key;
  operation.value = value;
  return slot;
}

std::uint32_t Crowd::open_request(std::uint32_t client_index) {
  Client& client = clients_[client_index];
  const std::uint32_t slot = open_slot(ClientId(client_index));
  OpenOperation& operation = operations_[slot];
  operation.drawn_for = client.drawn_for;
  operation.number = client.operations++;
  operation.node = client.leader;
  return slot;
}

std::uint32_t Crowd::open_slot(ClientId client) {
  if (free_slots_.empty()) {
    free_slots_.push_back(static_cast<std::uint32_t>(operations_.size()));
    operations_.emplace_back();
  }
  const std::uint32_t slot = free_slots_.back();
  free_slots_.pop_back();
  OpenOperation& operation = operations_[slot];
  const std::uint32_t generation = operation.generation;
  operation = {.id = {}, .client = client, .node = {}, .generation = generation, .is_open = true};
  if (has_users_) operation.caller = {kv::kRoot};
  return slot;
}

void Crowd::free_slot(std::uint32_t slot) {
  OpenOperation& operation = operations_[slot];
  VESPER_CHECK(operation.is_open);
  operation.is_open = false;
  operation.is_at_node = false;
  ++operation.generation;
  free_slots_.push_back(slot);
}

Duration Crowd::timeout_of(const OpenOperation& operation) const {
  VESPER_CHECK(crowd_of(operation) != nullptr);
  return crowd_of(operation)->timeout.value() + operation.late;
}

Crowd::Closed Crowd::close(std::uint32_t slot, const node::Answer* answer) {
  free_slot(slot);
  const OpenOperation& operation = operations_[slot];
  if (operation.is_abandoned) return {};
  Closed closed{.is_over = true};
  if (answer != nullptr) closed.told = *answer;
  if (operation.client.value() >= clients_.size()) return closed;

  Client& client = clients_[operation.client.value()];
  learn(client, operation, answer);
  if (operation.once) return close_try(client, slot, answer);
  client.is_waiting = false;
  if (operation.kind == OperationKind::kRegister) {
    const auto* registered = std::get_if<node::Registered>(answer);
    if (registered != nullptr) client.session.on_registered(registered->session);
    closed.is_over = false;  // a registration is not an operation
  }
  return closed;
}

void Crowd::learn(Client& client, const OpenOperation& operation, const node::Answer* answer) {
  const bool has_failed = answer != nullptr && std::holds_alternative<node::Failed>(*answer);
  if (operation.at_follower) return;  // the answer does not tell who the leader is
  const bool is_served =
      answer != nullptr && (is_done(*answer) || std::holds_alternative<node::PutRefused>(*answer));
  if (is_served || (has_failed && has_users_)) {
    client.leader = operation.node;
  } else if (answer != nullptr && leader_in(*answer)) {
    client.leader = *leader_in(*answer);
  } else {
    client.leader = NodeId((operation.node.value() + 1) % nodes_);
  }
}

node::Request OpenOperation::request() const {
  if (kind == OperationKind::kRegister) return node::Register{OwnerId(owner)};
  if (kind == OperationKind::kGet)
    return node::Get{.key = key, .at_follower = at_follower, .caller = caller};
  return node::Put{.key = key, .value = value, .once = once, .caller = caller};
}

}  // namespace vesper::sim
