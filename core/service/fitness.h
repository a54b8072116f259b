// Decides whether this member serves a call, or sends the client to another member. A client copes
// well with a dead member, so a member that cannot serve must not do more harm than a dead one.
//
// - A **sick** member has a lasting ailment (core/node/health/health.h), or has lost its files. It
//   refuses the calls that would time out, and ends the streams that would get no events.
// - An **unproven** member is a follower that has completed no linearizable read since it started,
//   lost its leader or began to lag. A write that it forwards could time out with an unknown
//   outcome. So if a client rotates among members (CallOptions::rotates), its calls first wait for
//   such a read, and go to another member if the read takes long. A client that does not rotate
//   would gain nothing from a refusal, so its calls do not wait.
//
// Service owns this class, and Handler applies its decisions.
#pragma once

#include "core/service/node_client.h"
#include "core/service/timers.h"

namespace vesper::service {

class Fitness {
 public:
  Fitness(const Replica& replica, NodeClient& node, const Timers& timers, raft::RaftConfig config)
      : replica_(replica), node_(node), timers_(timers), config_(std::move(config)) {}

  // Call it after the answers of each turn. Returns true if the state has changed; the caller must
  // then call Handler::follow_fitness for each open call.
  bool run();

  // Whether an operation with this access would time out here.
  bool is_sick_for(kv::Access access) const;
  bool is_sick() const { return is_sick_for(kv::Access::kWrite); }
  // Whether this member applies no entries until an operator acts.
  bool is_stalled() const;

  bool is_unproven() const { return !state_.is_proven; }
  // Returns how long a call may wait for this member to complete a linearizable read, and begins
  // that read if there is a leader. `time_left` is the time until the call times out.
  // Requires: is_unproven().
  Duration await_proof(Duration time_left);
  // How long a renewal of a lease may take at a member that is sick or has no leader.
  Duration time_for_renewal() const;
  void verify() const;

 private:
  struct State {
    bool has_leader = false;
    bool is_current = false;
    bool is_lagging = false;
    bool is_stranded = false;
    std::optional<node::Ailment> ailment;
    bool is_proven = false;
    bool operator==(const State&) const = default;
  };

  void begin_read();

  const Replica& replica_;
  NodeClient& node_;
  const Timers& timers_;
  const raft::RaftConfig config_;
  State state_;
  std::optional<RequestId> read_;
  // A call has begun to wait since read_ began. If read_ fails, another read begins for that call.
  // Nothing else repeats a read, because an overloaded node refuses each read at once.
  bool is_read_wanted_ = false;
  bool has_read_ = false;  // a read has succeeded since the last run()
  // When calls stop waiting for the election or for the read. Not set until a call begins to wait.
  std::optional<Instant> patience_ends_;
};

}  // namespace vesper::service
