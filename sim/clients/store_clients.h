// The simulated clients for a scenario's [[clients]] tables that set `calls`, `keepers`,
// `expiring` or `watchers`. Each client is a program on top of the client library (client.h). The
// class Crowd owns the clients, and tells each when to take a turn, that is, to make its next
// operation.
#pragma once

#include "core/service/passwords.h"
#include "sim/world/observer.h"

namespace vesper::sim {

struct Cluster;

// The state that these clients share.
struct StoreKnowledge {
  kv::Revision revision = 1;                     // the highest revision in any reply
  std::size_t set_up = 0;                        // how many steps of set_up_step() are done
  std::map<std::string, service::Token> tokens;  // each user's latest token
};

class StoreClient {
 public:
  virtual ~StoreClient() = default;
  virtual bool is_busy() const = 0;
  // Requires: !is_busy().
  virtual void take_turn(std::uint64_t number, RandomStream draws) = 0;
  // Crashes the client. is_busy() is true from then on.
  virtual void stop() = 0;
};

// The reference arguments must outlive the returned client. Requires: spec.uses_store().
std::unique_ptr<StoreClient> make_store_client(Cluster& cluster, ClientId id,
                                               const ClientsSpec& spec, StoreKnowledge& known);

}  // namespace vesper::sim
