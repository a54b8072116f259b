// The clients of a simulated world. A crowd is a group of clients with one configuration. Each
// client has one operation at a time. It learns the leader from redirects, and asks the next node
// after a failure. With a session it retries a put as the same operation
// (sim/world/session_client.h); without one it never retries. Each random draw is keyed by client,
// operation and purpose, so that changing one crowd, or the outcome of one operation, does not
// change other draws. World transports requests and answers; Crowd decides what the clients do.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/random.h"
#include "core/node/environment.h"
#include "sim/world/config.h"
#include "sim/world/observer.h"
#include "sim/world/session_client.h"
#include "sim/world/watch_client.h"

namespace vesper::sim {

// A request in progress: an operation, one attempt of a session's put, or a registration. Slots are
// reused; `generation` tells the uses of a slot apart.
struct OpenOperation {
  OperationId id;  // 0: a registration
  ClientId client;
  NodeId node;
  OperationKind kind = OperationKind::kGet;
  std::string key;
  std::string value;
  std::optional<kv::IdempotencyKey> once;
  SharedCall call;
  kv::Caller caller;                   // of a get or a put
  std::optional<node::Request> other;  // instead: a keep-alive, or a request for a stream
  std::uint32_t generation = 0;
  // The key of its random draws: its client, and how many requests that client made before.
  std::uint64_t drawn_for = 0;
  std::uint64_t number = 0;
  Duration late;  // extra delay on the way to the node
  bool is_open = false;
  std::uint64_t owner = 0;    // of the session that is registered
  bool at_follower = false;   // a get that any node may answer
  bool is_at_node = false;    // the node has received but not answered it
  bool is_abandoned = false;  // its put is over, but the node may still execute it
  node::Answer answer;        // on its way to the client

  // The request for the node. It holds views into this operation.
  node::Request request() const;
};

class Crowd {
 public:
  explicit Crowd(const WorldConfig& config);

  // --- Clients ---
  std::size_t size() const { return clients_.size(); }
  bool has_users() const { return has_users_; }
  bool is_idle(std::uint32_t client) const { return !clients_[client].is_waiting; }
  // The time until the client's next turn; kNever if the rate of its crowd is 0.
  Duration next_gap(std::uint32_t client, Instant now);
  // That time has passed.
  ClientTurn begin_turn(std::uint32_t client, Instant now);
  std::uint32_t group_of(std::uint32_t client) const { return clients_[client].crowd; }
  void set_rate(Rate rate) {
    for (ClientsSpec& crowd : crowds_) crowd.rate = rate;
  }
  // Begins the client's next operation, or its registration. Returns the slot. Requires: the client
  // is idle. Ensures: it waits for an answer.
  std::uint32_t next_operation(std::uint32_t client);
  // If the client sends its latest attempt twice: the slot of the second copy.
  std::optional<std::uint32_t> second_try(std::uint32_t client);
  // Whether the client still has to retry the put with this operation id.
  bool is_retry_due(std::uint32_t client, std::uint32_t operation) const;
  // Requires: is_retry_due.
  std::uint32_t next_try(std::uint32_t client);
  Duration timeout_of(const OpenOperation& operation) const;
  // The delay of the request (kThere) or of its answer (kBack).
  enum class Way : std::uint8_t { kThere, kBack };
  Duration way(const OpenOperation& operation, Way way) const;
  bool is_lost(const OpenOperation& operation, Way way) const;
  // From now on no request and no answer is lost.
  void end_losses() { may_lose_ = false; }

  // --- Operations ---
  // One operation by a client that makes no other.
  std::uint32_t single_operation(NodeId node, OperationKind kind, std::string_view key,
                                 std::string_view value);
  // For an operation that reaches its node through a frontend.
  OperationId new_operation() { return OperationId(next_id_++); }
  ClientId new_client() { return ClientId(next_single_++); }
  OpenOperation& operation(std::uint32_t slot) { return operations_[slot]; }
  std::size_t slots() const { return operations_.size(); }
  std::uint64_t open() const { return open_ + pausing_; }
  struct Closed {
    // The operation is over. `told` is its answer; nullopt: the client stopped waiting.
    bool is_over = false;
    std::optional<node::Answer> told;
    // The client retries after this time.
    std::optional<Duration> retry_in;
  };
  // Ends the request and frees its slot. `answer` is nullptr if the client stopped waiting. The
  // client learns from the answer which node to ask next.
  Closed close(std::uint32_t slot, const node::Answer* answer);

  // The id that the node uses for the request.
  static RequestId request_id(std::uint32_t slot, std::uint32_t generation) {
    return RequestId(static_cast<std::uint64_t>(generation) << 32 | slot);
  }

  static constexpr Duration kNever = Duration::nanoseconds(INT64_MAX);

 private:
  struct Client {
    std::uint32_t crowd = 0;
    std::uint64_t drawn_for = 0;
    RandomStream gaps;
    NodeId leader;  // the node that it believes to be the leader
    std::uint64_t operations = 0;
    std::uint64_t puts = 0;
    bool is_waiting = false;
    SessionClient session;  // used in a crowd with sessions
    WatchClient watch;      // used in a crowd of watchers
    ClientTurns listed;     // those left of ClientsSpec::only, the next one last
  };
  // The purpose of a random draw for one operation. Each purpose has its own stream.
  enum class Concern : std::uint8_t { kWhat, kThere, kBack };
  RandomStream draws(std::uint64_t drawn_for, std::uint64_t number, Concern concern) const;
  // Random draws for an attempt that follows the client's latest request.
  RandomStream retry_draws(const Client& client) const;
  // nullptr: the client belongs to no crowd (single_operation).
  const ClientsSpec* crowd_of(const OpenOperation& operation) const;
  std::uint32_t open_slot(ClientId client);
  // A request of this client to the node that it believes to be the leader.
  std::uint32_t open_request(std::uint32_t client);
  std::uint32_t open_try(std::uint32_t client);
  void free_slot(std::uint32_t slot);
  void learn(Client& client, const OpenOperation& operation, const node::Answer* answer);
  Closed close_try(Client& client, std::uint32_t slot, const node::Answer* answer);
  std::string next_value(std::uint32_t client);

  Random random_;
  DelaySpec delay_;
  std::uint32_t nodes_;
  std::vector<ClientsSpec> crowds_;
  std::vector<Client> clients_;
  std::vector<OpenOperation> operations_;
  std::vector<std::uint32_t> free_slots_;
  std::uint64_t next_id_ = 1;
  std::uint64_t next_single_;
  std::uint64_t singles_ = 0;
  std::uint64_t open_ = 0;
  std::uint64_t pausing_ = 0;  // puts that wait for their next attempt
  kv::Revision revision_ = 1;  // the newest in any answer
  bool has_users_ = false;
  std::uint64_t set_up_ = 0;  // as in CallMix
  bool may_lose_ = true;
};

}  // namespace vesper::sim
