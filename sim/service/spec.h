// The settings of the members' services (service::Config), their transport, and their clients.
#pragma once

#include "sim/world/config.h"

namespace vesper::sim {

struct ServiceSpec {
  // How many clients run each workload (sim/clients/workloads.h).
  Range<std::uint64_t> writers;
  Range<std::uint64_t> watchers;
  Range<std::uint64_t> lease_holders;
  Range<std::uint64_t> candidates;
  Range<std::uint64_t> operators;
  Range<std::uint64_t> slow_readers;
  Range<std::uint64_t> boundary_testers;
  // The interval at which a client compacts the history; 0: never.
  Range<Duration> compact_every;
  // Clients log in, and an administrator keeps changing their passwords and rights.
  bool users = false;
  // Mean intervals for one client. `think_time` is between its operations. `fault_every` is between
  // its faults (pauses, broken connections and crashes); 0 means no faults.
  Range<Duration> think_time = Duration::milliseconds(400);
  Range<Duration> fault_every = Duration::seconds(10);

  Range<std::uint64_t> token_seconds = 24 * 3600;
  bool renews_tokens = true;
  Range<std::uint64_t> tokens_max = 16 * 1024;
  bool bcrypt = false;
  Range<std::uint64_t> passwordless_nodes = 0;
  bool converts_snapshots = false;
  Range<std::uint64_t> short_event_bytes = 0;
  Range<std::uint64_t> requests_max = limits::kWaitingRequests;
  Range<std::uint64_t> stream_bytes = 256 * 1024 * 1024;
  Range<std::uint64_t> message_bytes = 1536 * 1024;
  Range<std::uint64_t> keep_alive_window = 256;
  // The flow-control window of a stream. When the window is full, the service queues up to
  // `window_bytes` of further replies.
  Range<std::uint64_t> window_bytes = 16 * 1024;
  // Calls that run at a time on one connection, besides the long-lived ones.
  Range<std::uint64_t> call_slots = 4;
  // If set, the clients perform only the listed turns (operations).
  std::optional<ClientTurns> only;

  bool accepts_passwords(NodeId node) const { return node.value() >= passwordless_nodes.value(); }
  bool has_clients() const {
    return users || compact_every.high > Duration() ||
           writers.high + watchers.high + lease_holders.high + candidates.high + operators.high +
                   slow_readers.high + boundary_testers.high >
               0;
  }
  // The number of clients of each workload. The clients of workload n have the ids from 100 * n on,
  // so a client keeps its id, and thus its random choices, when other workloads are removed.
  std::array<std::uint64_t, 12> client_counts() const {
    return {0,
            writers.low,
            watchers.low,
            lease_holders.low,
            candidates.low,
            operators.low,
            compact_every.low > Duration(),
            users,
            0,
            slow_readers.low,
            0,  // these ids are reserved for the processes of property tests
            boundary_testers.low};
  }
  bool has_client(std::uint64_t id) const {
    return id / 100 < client_counts().size() && id % 100 < client_counts()[id / 100];
  }
  bool operator==(const ServiceSpec&) const = default;
};

}  // namespace vesper::sim
