#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "sim/shrink/shrink_parts.h"

namespace vesper::sim {

namespace {

// Gives these settings of a table their defaults.
template <class Spec>
auto defaults_in(Spec Scenario::*table, auto... settings) {
  return [=](Scenario& s) { (((s.*table).*settings = Spec().*settings), ...); };
}

const std::vector<Simplification> kUsualSettings = {
    {"the network's losses", [](Scenario& s) { s.network.drop = Parts{}; }},
    {"the network's repetitions", [](Scenario& s) { s.network.duplicate = Parts{}; }},
    {"the network's delays", defaults_in(&Scenario::network, &LinkSpec::delay)},
    {"bursts of loss", [](Scenario& s) { s.network.burst = {}; }},
    {"corrupted messages", [](Scenario& s) { s.network.corrupt = Parts{}; }},
    {"old messages", defaults_in(&Scenario::network, &LinkSpec::replay, &LinkSpec::replay_age)},
    {"the links' queues", [](Scenario& s) { s.network.queue = {}; }},
    {"the network's bandwidth", [](Scenario& s) { s.network.bandwidth = {}; }},
    {"the disks' size", [](Scenario& s) { s.disk.size = {}; }},
    {"the disks' throughput", [](Scenario& s) { s.disk.throughput = {}; }},
    {"settings of single CPUs", [](Scenario& s) { s.cpus.clear(); }},
    {"the cost of inputs", [](Scenario& s) { s.cpu.per_input = {}; }},
    {"the cost of bytes", [](Scenario& s) { s.cpu.per_kib = {}; }},
    {"the cost of keys", [](Scenario& s) { s.cpu.per_key = {}; }},
    {"settings of single links", [](Scenario& s) { s.links.clear(); }},
    {"settings of single disks", [](Scenario& s) { s.disks.clear(); }},
    {"the disks' delays", defaults_in(&Scenario::disk, &DiskSpec::sync)},
    {"the disks' spikes", defaults_in(&Scenario::disk, &DiskSpec::spikes, &DiskSpec::spike)},
    {"the effect of crashes on disks", defaults_in(&Scenario::disk, &DiskSpec::on_crash)},
    {"settings of single clocks", [](Scenario& s) { s.clocks.clear(); }},
    {"the clocks' drift", [](Scenario& s) { s.clock = {}; }},
    {"late turns", [](Scenario& s) { s.cluster.turn_delay_max = Duration(); }},
    {"leases", [](Scenario& s) { s.cluster.lease_reads = false; }},
    {"the limit of clock drift", defaults_in(&Scenario::cluster, &ClusterSpec::lease_drift_ppm)},
    {"comparisons of states", defaults_in(&Scenario::cluster, &ClusterSpec::check_interval)},
    {"the speed of memory checks", defaults_in(&Scenario::cluster, &ClusterSpec::scrub_pairs)},
    {"limits of the store", defaults_in(&Scenario::cluster, &ClusterSpec::store)},
    {"limits of messages",
     defaults_in(&Scenario::cluster, &ClusterSpec::append_entries_max,
                 &ClusterSpec::append_bytes_max, &ClusterSpec::inflight_appends_max,
                 &ClusterSpec::uncommitted_bytes_max)},
    {"limits of sessions", defaults_in(&Scenario::cluster, &ClusterSpec::sessions_max,
                                       &ClusterSpec::session_numbers_max)},
    {"snapshots",
     defaults_in(&Scenario::cluster, &ClusterSpec::snapshot_entries, &ClusterSpec::snapshot_bytes,
                 &ClusterSpec::trailing_entries, &ClusterSpec::snapshot_chunk_bytes)},
    {"a small log cache", defaults_in(&Scenario::cluster, &ClusterSpec::log_cache_bytes)},
    {"small segments", defaults_in(&Scenario::cluster, &ClusterSpec::segment_bytes)},
    {"the cluster's times",
     defaults_in(&Scenario::cluster, &ClusterSpec::election_timeout_min,
                 &ClusterSpec::election_timeout_max, &ClusterSpec::heartbeat_interval,
                 &ClusterSpec::request_timeout, &ClusterSpec::call_timeout)},
    {"the numbers of rounds", [](Scenario& s) { s.steps = without_rounds(s.steps); }},
    {"the guards of the quorum",
     [](Scenario& s) {
       for (Step& step : s.steps) step.keep_quorum = false;
     }},
    {"the names of the members", [](Scenario& s) { s.cluster.named = false; }},
    {"--form", [](Scenario& s) { s.cluster.form = false; }},
    {"vesperctl init", [](Scenario& s) { s.cluster.init = false; }},
    {"--join-timeout", defaults_in(&Scenario::cluster, &ClusterSpec::join_timeout)},
    {"the time to listen before a bootstrap",
     defaults_in(&Scenario::cluster, &ClusterSpec::listen_intervals)},
    {"the cluster's bootstrap", [](Scenario& s) { s.cluster.preformed = true; }},
};

// For one client group.
struct Quieter {
  const char* what;
  void (*apply)(ClientsSpec& clients);
};

constexpr std::uint64_t kLeastRate = 1'000;  // operations per 1000 seconds

constexpr Quieter kQuieter[] = {
    {"all clients of a group except one", [](ClientsSpec& c) { c.count = 1; }},
    {"half of a group of clients", [](ClientsSpec& c) { c.count = (c.count.value() + 1) / 2; }},
    {"most requests of a group of clients",
     [](ClientsSpec& c) {
       const std::uint64_t rate = c.rate.value().per_kilosecond;
       if (rate > kLeastRate && !c.only) c.rate = Rate{std::max(rate / 4, kLeastRate)};
     }},
    {"all keys except one", [](ClientsSpec& c) { c.keys = 1; }},
    {"long values", [](ClientsSpec& c) { c.value_bytes = ClientsSpec().value_bytes; }},
    {"gets", [](ClientsSpec& c) { c.put = Parts{1'000'000}; }},
    {"requests to nodes that do not lead", [](ClientsSpec& c) { c.stray = Parts{}; }},
    {"requests sent twice", [](ClientsSpec& c) { c.twice = Parts{}; }},
    {"reads at followers", [](ClientsSpec& c) { c.follower_reads = Parts{}; }},
    {"requests and answers that are lost",
     [](ClientsSpec& c) { c.lose_requests = c.lose_answers = Parts{}; }},
    {"the delays of a group of clients", [](ClientsSpec& c) { c.delay.reset(); }},
    {"sessions", [](ClientsSpec& c) { c.sessions = false; }},
    {"the timeout of a group of clients",
     [](ClientsSpec& c) { c.timeout = ClientsSpec().timeout; }},
};

void add_service_parts(std::vector<Simplification>& all) {
  all.push_back({"the service's clients", [](Scenario& s) { s.service.reset(); }});
  const auto add = [&](const char* what, auto change) {
    all.push_back({what, [change](Scenario& s) {
                     if (s.service) change(*s.service);
                   }});
  };
  using Spec = ServiceSpec;
  for (const auto count :
       {&Spec::writers, &Spec::watchers, &Spec::slow_readers, &Spec::boundary_testers,
        &Spec::lease_holders, &Spec::candidates, &Spec::operators}) {
    add("a workload", [count](Spec& spec) { spec.*count = 0; });
    add("half of a workload",
        [count](Spec& spec) { spec.*count = ((spec.*count).value() + 1) / 2; });
    add("a client of a workload", [count](Spec& spec) {
      spec.*count = std::max<std::uint64_t>((spec.*count).value(), 1) - 1;
    });
  }
  add("the compactor", [](Spec& spec) { spec.compact_every = Duration(); });
  add("logins", [](Spec& spec) { spec.users = false; });
  for (const auto flag : {&Spec::renews_tokens, &Spec::bcrypt, &Spec::converts_snapshots})
    add("a setting of the service", [flag](Spec& spec) { spec.*flag = Spec().*flag; });
  add("faults of clients", [](Spec& spec) { spec.fault_every = Duration(); });
  for (const auto limit :
       {&Spec::token_seconds, &Spec::requests_max, &Spec::stream_bytes, &Spec::message_bytes,
        &Spec::keep_alive_window, &Spec::window_bytes, &Spec::call_slots, &Spec::tokens_max,
        &Spec::short_event_bytes, &Spec::passwordless_nodes}) {
    add("a limit of the service", [limit](Spec& spec) { spec.*limit = Spec().*limit; });
  }
}

// Steps such as a lock and its release can only go together.
void add_named_clients(const Scenario& scenario, std::vector<Simplification>& all) {
  for (const std::string& name : named_clients_of(scenario.steps)) {
    const auto remove = [name](Scenario& s) {
      for (std::size_t i = s.steps.size(); i-- > 0;) {
        const auto* by = std::get_if<actions::ByClient>(&s.steps[i].action);
        if (by != nullptr && by->client == name) s.steps = without(s.steps, {i, i + 1});
      }
    };
    all.push_back({"the client " + name, remove});
  }
}

template <class T>
void erase_at(std::vector<T>& from, std::size_t at) {
  from.erase(from.begin() + static_cast<std::ptrdiff_t>(at));
}

}  // namespace

std::vector<Simplification> fewer_machines(const Scenario& scenario) {
  std::vector<Simplification> all;
  const auto add = [&](const char* what, auto setting, std::uint64_t least) {
    const std::uint64_t count = (scenario.cluster.*setting).value();
    for (std::uint64_t left = least; left < count; ++left) {
      all.push_back({fmt::format("{} of {} {}", count - left, count, what),
                     [=](Scenario& s) { s.cluster.*setting = left; }});
    }
  };
  add("nodes", &ClusterSpec::nodes, 1);
  add("spares", &ClusterSpec::spares, 0);
  return all;
}

std::vector<Simplification> less_load(const Scenario& scenario) {
  std::vector<Simplification> all;
  // Whole groups first, because each makes all later runs faster. The last one first, because a
  // group's place decides its draws.
  for (std::size_t i = scenario.clients.size(); i-- > 0;) {
    all.push_back({"a group of clients", [i](Scenario& s) { erase_at(s.clients, i); }});
  }
  if (scenario.service) add_service_parts(all);
  for (std::size_t i = 0; i < scenario.call_faults.size(); ++i) {
    all.push_back({"a fault of a call", [i](Scenario& s) { erase_at(s.call_faults, i); }});
  }
  add_named_clients(scenario, all);
  for (std::size_t i = 0; i < scenario.clients.size(); ++i) {
    for (const Quieter& each : kQuieter) {
      all.push_back({each.what, [i, &each](Scenario& s) { each.apply(s.clients[i]); }});
    }
  }
  for (std::size_t i = 0; i < scenario.presets.size(); ++i) {
    all.push_back({"the first content of a disk", [i](Scenario& s) { erase_at(s.presets, i); }});
  }
  for (std::size_t i = 0; i < scenario.expectations.size(); ++i) {
    all.push_back({"an expectation", [i](Scenario& s) { erase_at(s.expectations, i); }});
  }
  return all;
}

std::vector<Simplification> usual_settings() {
  std::vector<Simplification> all = kUsualSettings;
  for (std::size_t i = 0; i < all_knobs().size(); ++i)
    all.push_back({all_knobs()[i].key.name, [i](Scenario& s) { s.cluster.knobs[i] = 0; }});
  return all;
}

}  // namespace vesper::sim
