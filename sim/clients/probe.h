// A client that tests whether a member serves clients once the faults are over. The probe makes
// each kind of call at that member, and runs the simulation while it waits for the replies.
#pragma once

#include "sim/clients/client.h"

namespace vesper::sim {

class Probe {
 public:
  // `step` runs one event of the simulation, and returns false if the run is over.
  Probe(Cluster& cluster, std::function<bool()> step) : cluster_(cluster), step_(std::move(step)) {
    cluster.client_names[kId] = "final probe";
  }

  // Probes the member. If a call still fails after a few tries, returns a description of the call
  // and its error. `is_full` selects all kinds of calls; if it is false, the probe makes only a
  // write and a read.
  std::optional<std::string> try_member(NodeId member, bool is_full);
  // Like try_member, but tests the recovery from a full store: deletes all keys, compacts, and then
  // writes about `bytes` bytes.
  std::optional<std::string> try_way_out(NodeId member, std::size_t bytes);
  // Runs the simulation until `is_done`. Returns false if `most` passes or the run ends first.
  bool wait(Duration most, const std::function<bool()>& is_done);
  // The id of the call that the probe has waited for last.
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
  // If a call fails, these functions describe the failure in failure_ and return false.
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
      Duration::seconds(5) + election_ * 4 + cluster_.world.config().node.longer_timeout() * 4;
  Client client_{cluster_, kId, {}};
  NodeId member_;
  std::uint64_t last_call_ = 0;
  Response last_;
  std::string failure_;
  bool is_over_ = false;
};

}  // namespace vesper::sim
