// Finds the leases on which a fault at a call acts. A simulated client has a name, so its leases
// are known. For a real program, a connection does not identify a client: etcd's Go client uses
// several connections, and gRPC for Python shares one among rivals. So ClientLeases also judges by
// the call, and by the keys of each lease.
#pragma once

#include <list>
#include <set>

#include "sim/service/faults/call_fault.h"
#include "sim/service/faults/target.h"

namespace vesper::kv {
class Store;
}

namespace vesper::sim {

class ClientLeases {
 public:
  struct Chosen {
    std::vector<kv::LeaseId> ids;
    Duration longest;  // TTL
  };

  // The client has granted, renewed or attached the lease. `claim`: see Target::claims.
  void note_use(kv::LeaseId lease, const std::string& client, const std::string& claim = {});
  // Forgets the recently used leases, and returns them.
  std::vector<kv::LeaseId> take_all();
  // Only leases that exist in `store` are chosen. Requires: Target::key is set.
  Chosen choose(const Target& call, WhoseLeases whose, const kv::Store& store) const;
  // Whether the lease has claimed a key that is the oldest of its directory.
  bool holds_lock(kv::LeaseId lease, const kv::Store& store) const;

 private:
  using Ids = std::set<kv::LeaseId>;
  struct Use {
    kv::LeaseId lease = 0;
    std::string client;
    std::string claim;  // the key of the latest claim with this lease, on any connection
  };
  class Keys;

  Ids of_holders(const Target& call, const kv::Store& store) const;
  Ids of_caller(const Target& call, bool spares_holders, const kv::Store& store) const;

  std::list<Use> uses_;  // the latest last
};

}  // namespace vesper::sim
