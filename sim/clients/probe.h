// A client that makes each kind of call at one member of a calm cluster, and waits for each.
#pragma once

#include "sim/clients/client.h"

namespace vesper::sim {

class Probe {
 public:
  // `step` runs one event; false: the run is over.
  Probe(Cluster& cluster, std::function<bool()> step) : cluster_(cluster), step_(std::move(step)) {
    cluster.client_names[kId] = "final probe";
  }

  // Which call has failed in each of a few tries, and how. `is_full`: more than a write and a read.
  std::optional<std::string> try_member(NodeId member, bool is_full);
  // The same for deleting all keys, compacting, and then writing about so many bytes.
  std::optional<std::string> try_way_out(NodeId member, std::size_t bytes);
  // False: the time has passed, or the run is over.
  bool wait(Duration most, const std::function<bool()>& is_done);
  // The one that it has waited for last.
  std::uint64_t last_call() const { return last_call_; }

 private:
  static constexpr std::uint64_t kId = 900;
  struct Pending {
    std::uint64_t id = 0;
    std::string name;
    int replies = 0;
    std::optional<Response> response;
  };
  using SharedPending = std::shared_ptr<Pending>;

  SharedPending open(const service::Request& request);
  // These note a failure, and return false.
  bool has_replies(const SharedPending& pending, int count);
  bool succeeds(const SharedPending& pending);
  bool call(const service::Request& request) { return succeeds(open(request)); }
  bool execute(const kv::Operation& operation) { return call(service::Execute(operation)); }
  bool grant(kv::LeaseId& lease);

  bool try_keys();
  bool try_watches();
  bool try_leases();
  bool try_elections();
  bool try_users();
  bool try_maintenance();
  bool try_members();

  Cluster& cluster_;
  const std::function<bool()> step_;
  const Duration election_ = cluster_.world.config().node.raft.election_timeout_max;
  const Duration patience_ =
      Duration::seconds(5) + election_ * 4 + cluster_.world.config().node.request_timeout * 4;
  Client client_{cluster_, kId, {}};
  NodeId member_;
  std::uint64_t last_call_ = 0;
  Response last_;
  std::string failure_;
  bool is_over_ = false;
};

}  // namespace vesper::sim
