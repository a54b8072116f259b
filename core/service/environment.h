// The service's settings, and its interfaces to the outside. The real runtime and the simulator
// implement the interfaces. An implementation must not call back into the service.
#pragma once

#include <functional>

#include "core/base/version.h"
#include "core/node/api/environment.h"
#include "core/node/api/memory_use.h"
#include "core/raft/config.h"
#include "core/service/passwords.h"
#include "core/store/store.h"

namespace vesper::service {

class SnapshotConverter;  // snapshot_converter.h
// Chooses the file format of a backup. If the result is null, the client gets the snapshot
// unconverted.
using ChooseConverter = std::function<std::unique_ptr<SnapshotConverter>(const kv::Users&)>;

struct Config {
  std::uint64_t token_seconds = std::uint64_t{24} * 3600;
  bool renews_tokens = true;      // if true, token_seconds counts from the last use, not the login
  bool accepts_passwords = true;  // if false, passwords and tokens fail; certificates still work
  // The memory limit for all streams together: 4 KiB per stream, plus watchers and keep-alives.
  std::size_t stream_bytes = std::size_t{256} * 1024 * 1024;
  // The target size of a watch message. It is well below the 4 MiB that most clients accept.
  std::uint64_t watch_message_bytes = std::uint64_t{1536} * 1024;
  // A stream reads no further events while its unsent bytes exceed this limit.
  std::size_t unsent_bytes = std::size_t{16} * 1024;
  // At most this many keep-alives of one stream wait at the node.
  std::size_t keep_alive_window = 256;
  // The time limit of a graceful stop, which needs a few round trips and fsyncs to transfer
  // leadership and to finish calls.
  Duration drain_time = Duration::milliseconds(500);
  // If one watcher's events exceed this size, the reply includes an UnreadEvents, so that the
  // transport need not keep the events in memory.
  std::uint64_t short_event_bytes = 2048;
  // New passwords also get a bcrypt hash of this cost (core/store/verifier.h); 0: none.
  int bcrypt_cost = 0;
  // The capacity of the token cache, and of the login cache; at least 4. An evicted token or login
  // is verified again at its next use.
  std::size_t remembered_max = std::size_t{16} * 1024;
  ChooseConverter choose_converter;                    // optional
  std::uint64_t (*measure_fragmentation)() = nullptr;  // optional, for node::MemoryPressure
};

// The node behind the service.
class Replica {
 public:
  virtual ~Replica() = default;
  // Returns a new id. Service::on_answer gets the answer in one of the node's next turns.
  virtual RequestId submit(const node::Request& request) = 0;
  // Passes the pressure to the node, and schedules a turn.
  virtual void report(node::MemoryPressure pressure) = 0;
  virtual kv::Revision compaction_horizon() const = 0;
  virtual const node::NodeView& view() const = 0;
  virtual node::MemoryUse memory() const = 0;
  // Both are null until the cluster is formed.
  virtual const kv::Store* store() const = 0;
  virtual const raft::Raft* raft() const = 0;
  // After the applied entries. Requires: store() is not null.
  virtual ClusterVersion cluster_version() const = 0;
  // Whether the node has stopped because its files are gone, and only serves backups from memory.
  // The default suits owners that end the process whenever the node stops.
  virtual bool is_stranded() const { return false; }
};

// Resolves the addresses of the other members, and sends client requests to them.
class Peers {
 public:
  virtual ~Peers() = default;
  virtual std::string address_of(const raft::Member& member) const = 0;
  // Returns the address in this cluster's canonical form. Errors: kInvalid; the message is empty if
  // `address` is not a list of URLs.
  virtual Result<std::string> normalize(std::string_view address) const = 0;
  // Whether this node runs at one of the URLs in `address`, while the other members still dial an
  // old address.
  virtual bool has_moved_to(std::string_view /*address*/) const { return false; }
  // Sends a membership change to the leader's service, as an AskNode request. If `authorization` is
  // empty, the request runs as root. Returns a new id, and Service::on_answer gets the answer.
  virtual RequestId relay(NodeId leader, const node::Request& change,
                          const Authorization& authorization) = 0;
};

// The calendar time. It differs a little between members, and may go backwards.
class WallClock {
 public:
  virtual ~WallClock() = default;
  virtual std::uint64_t seconds_since_1970() const = 0;
};

class PasswordHasher {
 public:
  virtual ~PasswordHasher() = default;
  // Begins the slow hash. Service::on_hashed gets the result. Requires: no hash is in progress.
  // If `salt` is a bcrypt setting (cost and salt), the result is bcrypt's digest as text, or all
  // zeros if bcrypt cannot hash the password.
  virtual void begin(const std::string& password, const std::string& salt) = 0;
};

struct Environment {
  const node::Clock& clock;
  const WallClock& wall_clock;
  Cryptography& crypto;
  PasswordHasher& hasher;
  Replica& replica;
  Peers& peers;
};

}  // namespace vesper::service
