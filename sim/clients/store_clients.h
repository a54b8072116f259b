// The clients of [[clients]] with `calls`, `keepers` or `watchers`. Each is a program on top of the
// client library (client.h). Crowd owns them, and gives them their turns.
#pragma once

#include "core/service/passwords.h"
#include "sim/world/observer.h"

namespace vesper::sim {

struct Cluster;

// What these clients tell each other.
struct StoreKnowledge {
  kv::Revision revision = 1;                     // the newest in a reply
  std::size_t set_up = 0;                        // so many of set_up_step are done
  std::map<std::string, service::Token> tokens;  // by user: that of the last login
};

class StoreClient {
 public:
  virtual ~StoreClient() = default;
  virtual bool is_busy() const = 0;
  // Requires: it is not busy.
  virtual void take_turn(std::uint64_t number, RandomStream draws) = 0;
  // It crashes, and stays busy.
  virtual void stop() = 0;
};

// All must outlive the result. Requires: spec.uses_store().
std::unique_ptr<StoreClient> make_store_client(Cluster& cluster, ClientId id,
                                               const ClientsSpec& spec, StoreKnowledge& known);

}  // namespace vesper::sim
