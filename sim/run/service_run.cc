#include "sim/run/service_run.h"

#include <fmt/format.h>

#include "core/raft/raft.h"
#include "sim/clients/probe.h"
#include "sim/clients/stock_client.h"
#include "sim/clients/workloads.h"
#include "sim/run/finite_disks.h"
#include "sim/run/histories/service_router.h"
#include "sim/run/named_clients.h"
#include "sim/service/server.h"

namespace vesper::sim {

struct ServiceRun::Parts {
  Parts(const Scenario& of, World& world, Histories& histories, Violations& violations,
        Marks& marks)
      : scenario(of),
        spec(of.service.value_or(ServiceSpec())),
        checker(make_service_router(world, spec, histories, violations, marks)),
        cluster{world, spec, *checker, marks} {}

  Probe& prober(const ProgressProbe& how) {
    return probe ? *probe : probe.emplace(cluster, how.step);
  }

  const Scenario& scenario;
  const ServiceSpec spec;
  const std::unique_ptr<ServiceObserver> checker;
  Cluster cluster;
  std::list<Server> servers;
  std::optional<Workloads> workloads;
  std::unique_ptr<ScriptedClients> named;
  std::optional<Probe> probe;
  std::optional<StockClient> stock;
};

ServiceRun::ServiceRun(const Scenario& scenario, World& world, Histories& histories) {
  if (!has_service_clients(scenario) && !has_finite_disk(scenario) &&
      !has_step<actions::Stop>(scenario) && !has_step<actions::RollingRestart>(scenario))
    return;
  parts_ = std::make_unique<Parts>(scenario, world, histories, violations_, marks_);
  for (std::uint32_t id = 0; id < world.config().all_nodes(); ++id) {
    Server& server = parts_->servers.emplace_back(parts_->cluster, NodeId(id));
    parts_->cluster.servers.push_back(&server);
    world.attach(NodeId(id), server);
  }
  for (const CallFault& each : scenario.call_faults) parts_->cluster.faults.add(each);
  if (has_step<actions::ByClient>(scenario))
    parts_->named = make_named_clients(scenario, parts_->cluster);
}

ServiceRun::~ServiceRun() = default;

Cluster* ServiceRun::cluster() {
  return parts_ ? &parts_->cluster : nullptr;
}

ScriptedClients* ServiceRun::named_clients() const {
  return parts_ ? parts_->named.get() : nullptr;
}

void ServiceRun::start_clients() {
  if (!parts_) return;
  const bool steps_use_spares =
      has_step<actions::Members>(parts_->scenario) || parts_->scenario.cluster.auto_replace;
  parts_->workloads.emplace(parts_->cluster,
                            steps_use_spares ? 0 : parts_->cluster.world.config().spares);
}

StockClient& ServiceRun::start_stock_client() {
  return parts_->stock.emplace(parts_->cluster);
}

void ServiceRun::disarm_alarms() {
  if (parts_ && parts_->workloads) parts_->workloads->disarm_alarms();
}

void ServiceRun::stop_clients() {
  if (!parts_) return;
  parts_->workloads->stop();
  parts_->cluster.faults.stop();
}

void ServiceRun::probe_way_out(const ProgressProbe& how) {
  if (!parts_ || !has_finite_disk(parts_->scenario)) return;
  World& world = parts_->cluster.world;
  const std::vector<raft::Member> members = world.members().members();
  std::vector<NodeId> order;
  for (const raft::Member& each : members) {
    const auto is_linked = [&](const auto& other) {
      return reach_between(world, each.id, other.id) >= Reach::kFair;
    };
    if (!can_vote(world, each.id) || !std::ranges::all_of(members, is_linked) ||
        !is_as_configured(world, each.id) || why_too_slow(world, each.id) ||
        !leaves_a_way_out(parts_->scenario, world.disk(each.id)))
      return;
    // Probe the leader first: a member whose disk is too small may recover only after the keys have
    // been deleted through the leader.
    order.insert(world.leader() == each.id ? order.begin() : order.end(), each.id);
  }
  world.set_network({});
  Probe& client = parts_->prober(how);
  // The value must fit into the store's own limits.
  const StoreSpec& store = parts_->scenario.cluster.store;
  std::uint64_t limit = store.bytes_max.value();
  // The keys may take an eighth of the memory.
  for (const std::uint64_t each : {store.quota.value(), store.memory_limit.value() / 8}) {
    if (each != 0) limit = std::min(limit, each);
  }
  std::uint64_t bytes = std::min<std::uint64_t>(4096, limit / 8);
  // The value takes at most a hundredth of a disk.
  for (const NodeId id : order)
    bytes = std::min(bytes, world.disk(id).size().value_or(UINT64_MAX) / 100);
  for (const NodeId id : order) {
    const auto failure = client.try_way_out(id, static_cast<std::size_t>(bytes));
    if (!failure || world.members().find(id) == nullptr) continue;
    violations_.set_now(world.now());
    return violations_.report(
        "way-out",
        fmt::format("at {}, deleting and compacting lead to no write: {}", name_of(id), *failure),
        {.nodes = {id}, .witnesses = {{CallRef{client.last_call()}, "the last try"}}});
  }
}

void ServiceRun::probe(const ProgressProbe& how) {
  if (!parts_) return;
  World& world = parts_->cluster.world;
  // Healthy members must serve clients even if other members are sick. But some administrative
  // calls need every member, so the probe makes only a write and a read unless all are healthy.
  const Works is_healthy = at_least(world, Reach::kFair);
  const std::optional<NodeId> leader = world.leader();
  if (!leader || !parts_->scenario.service || !has_quorum(whole_cluster(world), is_healthy, leader))
    return probe_way_out(how);
  std::vector<NodeId> healthy;
  bool are_all_healthy = true;
  for (const raft::Member& each : world.members().members()) {
    if (has_quorum(whole_cluster(world), is_healthy, each.id) && is_healthy(*leader, each.id)) {
      healthy.push_back(each.id);
    } else if (takes_part(world, each.id)) {
      are_all_healthy = false;
    }
  }
  // members() may be those of an earlier restore that had the same cluster id.
  const raft::Configuration of_leader = world.node(*leader).raft()->configuration();
  const auto must_serve = [&](NodeId id) {
    return world.members().find(id) != nullptr && of_leader.find(id) != nullptr &&
           must_cooperate(world, world.leader().value_or(id), id) &&
           has_quorum(whole_cluster(world), at_least(world, Reach::kImpaired), id);
  };
  const auto report = [&](const char* rule, NodeId id, const std::string& what,
                          const Witnesses& witnesses = {}) {
    violations_.set_now(world.now());
    violations_.report(rule, fmt::format("after the last fault, at {}, {}", name_of(id), what),
                       {.nodes = {id}, .witnesses = witnesses});
  };
  probe_way_out(how);
  // Reset delays and losses to their defaults, because over slow links even a healthy call may time
  // out. Each link keeps the bandwidth that the scenario has given it.
  world.set_network({});
  Probe& client = parts_->prober(how);
  for (const NodeId id : healthy) {
    if (violation() || !must_serve(id)) continue;
    const Server& server = parts_->cluster.server(id);
    const auto failure = client.try_member(id, parts_->spec.has_clients() && are_all_healthy);
    if (failure && must_serve(id))
      return report("call-succeeds", id, "again and again " + *failure,
                    {{CallRef{client.last_call()}, "the last try"}});
    if (client.wait(how.bound, [&] { return server.usage() == service::Service::Usage(); }))
      continue;
    const service::Service::Usage left = server.usage();
    return report(
        "nothing-left", id,
        fmt::format(
            "all clients are gone, but {} calls, {} requests, {} timers and {} accounts remain",
            left.calls, left.node_requests, left.timers, left.clients));
  }
}

}  // namespace vesper::sim
