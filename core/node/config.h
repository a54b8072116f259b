// The options of a Node (node.h). vesperd fills them from its flags, and the simulator from a
// scenario. Both take their defaults from here; tests/sim/defaults_test.cc lists the exceptions.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "core/node/api/store_options.h"
#include "core/node/members/initial_cluster.h"
#include "core/raft/config.h"
#include "core/snapshot/options.h"
#include "core/storage/wal_options.h"
#include "core/store/sessions.h"

namespace vesper::node {

struct NodeConfig {
  NodeId id;
  // Number of nodes in the ip list; their ids are 0..cluster_size-1. 0: the node joins, or has
  // joined, an existing cluster.
  std::size_t cluster_size = 0;
  // The addresses in the ip list, by node id. Configurations use them for the founders.
  std::vector<std::string> addresses;
  // If cluster_size is 0 and the directory is empty: the members to ask to add this node.
  std::vector<NodeId> join_by;
  // The Node sets the fields `id`, `configuration` and `random` of these Raft options.
  raft::RaftConfig raft;
  storage::WalOptions wal;
  SnapshotOptions snapshots;
  StoreOptions store;
  // Every request except a Call is answered within this time.
  Duration request_timeout = Duration::milliseconds(800);
  std::size_t waiting_requests_max = limits::kWaitingRequests;
  std::size_t unwritten_bytes_max = limits::kUnwrittenBytes;
  // Must be equal on all nodes, and must never change.
  kv::SessionBounds sessions;
  // How often the nodes' states are compared (consistency.h); 0: never, and memory is not checked.
  Duration check_interval = Duration::seconds(10);
  // Pairs that one step of the memory check reads; not 0.
  std::size_t scrub_pairs = limits::kScrubPairs;
  // How often an empty node says Hello.
  Duration hello_interval = Duration::milliseconds(100);
  // Form the cluster without waiting until all nodes are up and empty (vesperd --form; its help
  // describes the risk).
  bool form = false;
  // For this many Hello intervals an empty founder only listens for an existing cluster
  // (forming.h). They cover the pause between two calls, and the time to connect again.
  std::int64_t listen_intervals = 7;
  // Of a node that is started by name: what it publishes, and its fellow founders, if it is one.
  raft::Profile profile;
  InitialCluster initial_cluster;
  // A cluster that runs at the URLs of this empty founder, but with another token. The node
  // drops that cluster's frames.
  ClusterId other_cluster;
  // vesperd --auto-replace: an empty node stops if a cluster calls it under another id, or refuses
  // its id. The next process then looks for the right id.
  bool auto_replaces = false;
  // An empty node takes part in a bootstrap only after a Bootstrap request, to any initial member.
  bool awaits_init = false;
  // For so many of the shortest election timeouts, a starting member waits for the other voters
  // before it helps to elect a leader (old_copies/cold_start.h).
  std::int64_t cold_start_timeouts = 3;
  // The time since 1970 at which the node's clock showed 0. Only the first leader of a restored
  // cluster needs the date (kv::time_of_restore).
  Duration clock_origin;

  // The time within which a node answers depends on the kind of the request.
  Duration shorter_timeout() const { return std::min(request_timeout, store.call_timeout); }
  Duration longer_timeout() const { return std::max(request_timeout, store.call_timeout); }
  bool is_joining() const { return cluster_size == 0; }
};

}  // namespace vesper::node
