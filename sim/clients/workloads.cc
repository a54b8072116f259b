#include "sim/clients/workloads.h"

namespace vesper::sim {

Workloads::Workloads(Cluster& cluster, std::uint32_t spares)
    : cluster_(cluster), board_{.spares = spares} {
  const ServiceSpec& spec = cluster.spec;
  for (const char* user : kWorkloadUsers) board_.passwords[user] = new_password(cluster);
  // The client ids must match the ranges in ServiceSpec::has_client.
  add("writer", make_writer, 100, spec.writers.value(), 10);
  add("watcher", make_watcher, 200, spec.watchers.value(), 10);
  add("lease holder", make_lease_holder, 300, spec.lease_holders.value(), 0);
  add("candidate", make_candidate, 400, spec.candidates.value(), 10);
  add("operator", make_operator, 500, spec.operators.value(), 60);
  add("compactor", make_compactor, 600, spec.compact_every.value() > Duration() ? 1 : 0, 100);
  add("slow reader", make_slow_reader, 900, spec.slow_readers.value(), 100);
  add("boundary tester", make_boundary_tester, 1100, spec.boundary_testers.value(), {});
  if (!spec.users) return;
  // The administrator gets no faults. It authenticates with a certificate instead of a password,
  // because it is the only client that restores users and their passwords.
  processes_.push_back(
      {std::make_unique<Client>(cluster, 700, ClientOptions{.spreads_calls = true}),
       make_administrator, cluster.draws(Cluster::Draws::kClientFaults, 700), 700});
  cluster.client_names[700] = "administrator 700";
  start(processes_.back());
}

void Workloads::add(const std::string& name, Maker make, std::uint64_t first_id,
                    std::uint64_t count, std::optional<std::uint64_t> root_percent) {
  using Login = ClientOptions::Login;
  constexpr Login kLogins[] = {Login::kToken,    Login::kToken,    Login::kToken,
                               Login::kOneToken, Login::kPassword, Login::kCertificate};
  for (std::uint64_t id = first_id; id < first_id + count; ++id) {
    RandomStream draws = cluster_.draws(Cluster::Draws::kClientFaults, id);
    ClientOptions options{.rotates = draws.below(2) == 0,
                          .timer_lag = Duration::milliseconds(draws.below(2) == 0 ? 0 : 1200)};
    if (cluster_.spec.users && root_percent) {
      const auto other = static_cast<std::size_t>(draws.below(kWorkloadUsers.size() - 1));
      options.user =
          draws.below(100) < *root_percent ? kWorkloadUsers.back() : kWorkloadUsers[other];
      options.login = kLogins[draws.below(std::size(kLogins))];
      options.password = [this, user = options.user] { return board_.passwords[user]; };
    }
    processes_.push_back({std::make_unique<Client>(cluster_, id, options), make, draws, id});
    if (processes_.back().turns.has_none()) continue;
    cluster_.client_names[id] = name + ' ' + std::to_string(id);
    start(processes_.back());
    if (cluster_.spec.fault_every.value() > Duration()) plan_fault(processes_.back());
  }
}

void Workloads::start(Process& process) {
  process.client->after(process.faults.between(Duration(), Duration::seconds(1)), [this, &process] {
    process.program = process.make(*process.client, board_);
    process.program->start(process.turns);
  });
}

void Workloads::plan_fault(Process& process) {
  const Duration gap = exponential(process.faults, cluster_.spec.fault_every.value());
  cluster_.world.after(gap + Duration::milliseconds(1), [this, &process] {
    if (has_stopped_) return;
    const Duration time = process.faults.between(Duration(), Duration::seconds(2));
    const Duration silence = process.faults.below(2) == 0 ? time : Duration();
    const std::uint64_t kind = process.faults.below(3);
    if (kind == 0) {
      cluster_.marks.hit("client paused");
      process.client->pause(time * 3);
    } else if (kind == 1) {
      cluster_.marks.hit("connection broken");
      process.client->note("loses its connections");
      process.client->break_connections(silence);
    } else {
      cluster_.marks.hit("client crashed");
      process.client->crash(silence);
      start(process);
    }
    plan_fault(process);
  });
}

void Workloads::stop() {
  has_stopped_ = true;
  for (Process& process : processes_) process.client->crash({});
}

// After a disaster, each cluster has its own leader and alarms, so the leaders take turns.
std::optional<NodeId> Workloads::next_leader() {
  const World& world = cluster_.world;
  if (!world.had_disaster()) return world.leader();
  last_visited_ = NodeId((last_visited_.value() + 1) % world.config().all_nodes());
  const bool leads = world.is_up(last_visited_) && !world.has_stopped(last_visited_) &&
                     world.view(last_visited_).role == node::Role::kLeader;
  return leads ? std::optional(last_visited_) : std::nullopt;
}

void Workloads::disarm_alarms() {
  const std::optional<NodeId> leader = is_disarming_ ? std::nullopt : next_leader();
  const auto request = leader ? next_disarming(cluster_.world, *leader) : std::nullopt;
  if (!request) return;
  is_disarming_ = true;
  cluster_.client_names[800] = "last operator";
  if (!disarmer_) disarmer_ = std::make_unique<Client>(cluster_, 800, ClientOptions());
  CallSettings settings{.member = leader};
  settings.timeout = Duration::seconds(5);  // the chosen member may be removed meanwhile
  disarmer_->call(*request, settings, [this](const Response&) { is_disarming_ = false; });
}

}  // namespace vesper::sim
