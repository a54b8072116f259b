// The interfaces between the service and the outside, and its settings. The real runtime and the
// simulator implement them. None of them may call the service back.
#pragma once

#include <functional>

#include "core/node/api/environment.h"
#include "core/node/api/memory_use.h"
#include "core/raft/raft.h"
#include "core/service/passwords.h"
#include "core/store/store.h"

namespace vesper::service {

class SnapshotConverter;  // snapshot_converter.h
struct SnapshotToSave;
// Nullptr: the client gets the snapshot as it is.
using ChooseConverter = std::function<std::unique_ptr<SnapshotConverter>(const SnapshotToSave&)>;

struct Config {
  std::uint64_t token_seconds = std::uint64_t{24} * 3600;
  bool renews_tokens = true;  // at each use; otherwise that time counts from the login
  // What streams hold together: 4 KiB each, their watchers and their keep-alives.
  std::size_t stream_bytes = std::size_t{256} * 1024 * 1024;
  // Well below the 4 MiB that most clients accept.
  std::uint64_t watch_message_bytes = std::uint64_t{1536} * 1024;
  // A stream with more unsent bytes reads no further events.
  std::size_t unsent_bytes = std::size_t{16} * 1024;
  // At most this many keep-alives of one stream wait at the node.
  std::size_t keep_alive_window = 256;
  // A stop needs a few round trips and syncs, to transfer the leadership and to finish calls.
  Duration drain_time = Duration::milliseconds(500);
  // If one watcher's events exceed this size, the reply also has their UnreadEvents.
  std::uint64_t short_event_bytes = 2048;
  // New passwords also get a bcrypt hash of this cost (core/store/verifier.h); 0: none.
  int bcrypt_cost = 0;
  // The most tokens, and the most logins, that are cached; at least 4. An evicted one is verified
  // again at its next use.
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
  // Also causes a turn.
  virtual void report(node::MemoryPressure pressure) = 0;
  virtual kv::Revision compaction_horizon() const = 0;
  virtual const node::NodeView& view() const = 0;
  virtual node::MemoryUse memory() const = 0;
  // Both are null until the cluster is formed.
  virtual const kv::Store* store() const = 0;
  virtual const raft::Raft* raft() const = 0;
  // The cluster version, as far as this node has applied its log.
  virtual ClusterVersion version() const = 0;
  // As in node::Node. Most owners end the process of any stopped node.
  virtual bool is_stranded() const { return false; }
};

// The other members, as a client reaches them.
class Peers {
 public:
  virtual ~Peers() = default;
  virtual std::string address_of(const raft::Member& member) const = 0;
  // The address as this cluster spells it. Errors: kInvalid; without a message if it is not a list
  // of URLs.
  virtual Result<std::string> normalize(std::string_view address) const = 0;
  // Whether this node runs at one of these URLs, while the others look for it elsewhere.
  virtual bool has_moved_to(std::string_view /*address*/) const { return false; }
  // Sends a change of the members to the leader's service, as AskNode. Without an authorization,
  // this node counts as root. The id and the answer are as those of Replica::submit.
  virtual RequestId relay(NodeId leader, const node::Request& change,
                          const Authorization& authorization) = 0;
};

// Members agree on it only roughly, and it may go backwards.
class WallClock {
 public:
  virtual ~WallClock() = default;
  virtual std::uint64_t seconds_since_1970() const = 0;
};

class PasswordHasher {
 public:
  virtual ~PasswordHasher() = default;
  // Begins the slow hash. Service::on_hashed gets the result. Requires: none is in progress.
  // If the salt is a setting of bcrypt, the result is its digest as text; zeros if there is none.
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
