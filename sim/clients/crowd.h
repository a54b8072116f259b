// The clients of [[clients]]. A crowd is a group of clients that take turns at one rate. Those with
// `calls`, `keepers`, `expiring` or `watchers` use the service (store_clients.h).
// The others put and get directly at the nodes, which costs few events. Such a client has one
// operation at a time. It follows redirects, remembers the leader, and asks the next node after a
// failure. With a session it retries a put as the same operation (session_client.h); without one it
// never retries. Each random draw is keyed by client, operation and purpose, so that changing one
// crowd, or the outcome of one operation, does not change other draws.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/session_client.h"
#include "sim/clients/store_clients.h"
#include "sim/world/client_paths.h"
#include "sim/world/world.h"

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
  kv::Caller caller;  // of a get or a put
  std::uint32_t generation = 0;
  // The key of its random draws: its client, and how many requests that client made before.
  std::uint64_t drawn_for = 0;
  std::uint64_t number = 0;
  std::uint64_t redirects = 0;  // that it has followed
  Duration late;                // extra delay on the way to the node
  bool is_open = false;
  std::uint64_t owner = 0;    // of the session that is registered
  bool at_follower = false;   // a get that any node may answer
  bool is_probe = false;      // see Crowd::probe
  bool is_at_node = false;    // the node has received but not answered it
  bool is_abandoned = false;  // its put is over, but the node may still execute it
  node::Answer answer;        // on its way to the client

  // The request for the node. It holds views into this operation.
  node::Request request() const;
};

class Crowd final : private DirectClients {
 public:
  // It must outlive the world's last event. Only clients of the service need `cluster`. Requires:
  // the world has not started.
  explicit Crowd(World& world, Cluster* cluster = nullptr);

  // One operation of a separate client, which waits `timeout` and does not retry.
  OperationId put(NodeId node, std::string_view key, std::string_view value, Duration timeout);
  // at_follower: the node may answer even as a follower.
  OperationId get(NodeId node, std::string_view key, Duration timeout, bool at_follower = false);
  // Likewise, for the simulator's own test at the end of a run. No counter of the world counts it.
  void probe(NodeId node, OperationKind kind, std::string_view key, std::string_view value,
             Duration timeout);
  // Whether the latest probe has put its value, or has found one.
  bool has_probe_succeeded() const { return has_probe_succeeded_; }
  // Changes the rate of every crowd; 0 stops the clients.
  void set_rate(Rate rate);
  // How many turns all crowds take in this time, at their present rates.
  std::uint64_t turns_in(Duration time) const;
  // From now on no request and no answer is lost.
  void end_losses() { may_lose_ = false; }
  // They vanish in the middle of their work.
  void stop_store_clients();
  // Puts and gets that were invoked and neither answered nor given up.
  std::uint64_t open() const { return operations_.size() - free_slots_.size() + pausing_; }
  // One of them in words, such as `the put of "k1" by client 3 at n0`. Requires: open() > 0.
  std::string describe_open() const;

 private:
  // --- What the clients decide: crowd.cc ---
  // The time until the client's next turn; kNever if the rate of its crowd is 0.
  Duration next_gap(std::uint32_t client, Instant now);
  // That time has passed.
  ClientTurn begin_turn(std::uint32_t client, Instant now);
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
  // Whether the network lets the request or its answer pass now.
  bool passes(const OpenOperation& operation, Way way) const;
  ClientPath path_of(const OpenOperation& operation, Way way) const;
  // The node to which the client sends the same request after this answer, if it does.
  std::optional<NodeId> redirect_in(const OpenOperation& operation,
                                    const node::Answer& answer) const;
  // One operation by a client that makes no other.
  std::uint32_t single_operation(NodeId node, OperationKind kind, std::string_view key,
                                 std::string_view value);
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

  static constexpr Duration kNever = Duration::nanoseconds(INT64_MAX);

  struct Client {
    std::uint32_t crowd = 0;
    std::uint64_t drawn_for = 0;
    RandomStream gaps;
    NodeId leader;  // the node that it believes to be the leader
    std::uint64_t operations = 0;
    std::uint64_t puts = 0;
    bool is_waiting = false;
    SessionClient session;                  // used in a crowd with sessions
    std::unique_ptr<StoreClient> of_store;  // takes the turns, if the crowd uses the service
    ClientTurns listed;                     // those left of ClientsSpec::only, the next one last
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

  // --- How requests and answers travel: crowd_traffic.cc ---
  void on_start() override;
  void on_event(const Event& event) override;
  void on_answer(RequestId id, const node::Answer& answer) override;
  void on_disconnect(NodeId node) override;
  void tick_client_in(std::uint32_t client);
  void on_client_tick(const Event& event);
  void on_client_retry(const Event& event);
  OperationId invoke(std::uint32_t slot, Duration timeout);
  void schedule(EventKind kind, std::uint32_t slot, Duration delay);
  // Whether this use of the slot is still in progress.
  bool is_open(std::uint32_t slot, std::uint64_t generation) const;
  void send_request(std::uint32_t slot, Duration timeout);
  void send_to_node(std::uint32_t slot);
  void follow_redirect(std::uint32_t slot, NodeId to);
  void send_retry(std::uint32_t slot);
  void send_second_try(std::uint32_t client);
  void on_request_arrive(std::uint32_t slot);
  void send_answer(std::uint32_t slot);
  void on_answer_arrive(std::uint32_t slot);
  void end_request(std::uint32_t slot, const node::Answer* answer);
  void count_answer(const OpenOperation& operation, const node::Answer& answer);

  World& world_;
  WorldCounts& counts_ = world_.counts();
  const Observers& observers_ = world_.audience();
  Random random_;
  DelaySpec delay_;
  std::uint32_t nodes_;
  std::vector<ClientsSpec> crowds_;
  StoreKnowledge known_;
  std::vector<Client> clients_;
  std::vector<OpenOperation> operations_;
  std::vector<std::uint32_t> free_slots_;
  std::uint64_t singles_ = 0;
  std::uint64_t pausing_ = 0;  // puts that wait for their next attempt
  std::uint32_t tick_generation_ = 0;
  const bool has_users_;
  bool may_lose_ = true;
  bool has_probe_succeeded_ = false;
};

}  // namespace vesper::sim
