// The state that the checkers of the service share: the model of the store at each entry, and what
// each member's node has done. CallChecker has already checked the nodes' answers, so these
// checkers may trust an answer when they check the service's reply.
#pragma once

#include <fmt/format.h>

#include "sim/check/clients/calls.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

using Moment = StoreModel::Moment;

inline std::int64_t milliseconds_in(Duration time) {
  return time.nanoseconds() / 1'000'000;
}

inline WitnessOperation witness_of(const Attempt& attempt, std::string role) {
  return {CallRef{attempt.call->id}, std::move(role)};
}

// A request that a member's service has sent to its node, with the node's answer.
struct Exchange {
  std::uint64_t serial = 0;  // the request's sequence number at this member
  node::Request request;     // its string views dangle: do not read them
  SharedCall call;
  node::Answer answer;
  bool is_cancelled = false;
};

// What is known of a member since its last start.
struct MemberFacts {
  NodeId id;
  Instant started;  // all Instants here are by the member's own clock
  // The member's running time. It grows only while the member takes turns, so a pause, a slow
  // machine or a jump of the clock does not make a call count as late.
  Duration uptime;
  Instant last_turn;
  std::optional<Instant> knew_leader_at;  // when the member last knew a leader
  Duration led_uptime;                    // `uptime` at knew_leader_at
  // The latest `uptime` at which the member had been without a leader for two election timeouts.
  std::optional<Duration> lost_uptime;
  // The latest `uptime` at which the member had been without a leader for a whole call timeout.
  std::optional<Duration> alone_uptime;
  std::optional<Instant> drained_at;
  bool is_stopping = false;
  // True if calls need not wait for the member to prove that it keeps up (core/service/fitness.h).
  // A member is proven once it has led, or has served a client that rotates among the members. It
  // stays proven until it loses its leader or begins to lag.
  bool is_proven = false;
  // Counts the turns that ended with Shortage::kLasting. During such a shortage of memory, the node
  // does not keep data for slow readers.
  std::uint64_t lasting_shortages = 0;
  // An entry that the member applied before its restart and still has in its log. The member must
  // not serve calls with access rules that are older than this entry.
  Index enforced;

  std::uint64_t submitted = 0;
  std::map<RequestId, Exchange> waiting;
  std::vector<Exchange> answered;  // since the service last ran
  std::uint64_t failed_write = 0;  // the highest Exchange::serial of a write that failed
};

// The state at the moment when a call or a message arrived at its member.
struct Arrival {
  Index newest;  // the last entry that any node had applied; a linearizable read must see it
  Index own;     // the last entry that this member had applied
  std::uint64_t submitted = 0;
  Instant at;
  Duration uptime;
  std::uint64_t wall = 0;
};

struct Facts {
  const World& world;
  const ServiceSpec& spec;
  const CallChecker& calls;
  Violations& violations;
  Marks& marks;
  // Whether World::members() describes the cluster of this member, and not that of another history.
  const std::function<bool(NodeId)> knows_members;
  const StoreModel& model = calls.model();
  const node::NodeConfig& config = world.config().node;

  struct Lease {
    kv::LeaseId id = 0;
    Index granted;
    Index ended{UINT64_MAX};
  };
  std::vector<Lease> leases;

  Instant now(NodeId member) const { return world.clock(member).now(); }
  Moment state_of(NodeId member) const { return calls.state_after(world.view(member).applied); }
  Arrival arrival(const MemberFacts& at) const {
    return {calls.last(), std::min(world.view(at.id).applied, calls.last()),
            at.submitted, now(at.id),
            at.uptime,    wall_seconds(world, at.id)};
  }
  // Whether `holds` is true of the state after the entry `since`, or of any later state.
  bool ever(Index since, const std::function<bool(Moment)>& holds) const {
    if (since < calls.first() && holds(calls.state_after(since))) return true;
    for (Index at = std::max(since, calls.first()); at <= calls.last(); at = at.next()) {
      if (holds(calls.state_after(at))) return true;
    }
    return false;
  }
  std::optional<kv::KeyValue> find(std::string_view key, kv::Revision at) const {
    const auto found = model.find({key, {}}, at);
    return found.empty() ? std::nullopt : std::optional(found.front());
  }

  // How long a member may wait for its first leader.
  Duration start_time() const {
    return config.raft.election_timeout_max * 3 +
           config.hello_interval * (config.listen_intervals + 3);
  }
  // How long a call may take that sends `steps` requests to its node, one after another.
  Duration time_for(std::int64_t steps) const {
    return config.store.call_timeout * steps + Duration::seconds(1);
  }
  // The length that a wait has in this run. A scenario may scale the production length `real`.
  Duration wait(WaitKind kind, Duration real) const { return config.raft.waits.of(kind, real); }
  // The time to live of a lease for which a client has asked for so many seconds.
  std::int64_t lease_seconds(std::int64_t asked) const {
    std::int64_t least = 2;
    while (Duration::seconds(least) < config.raft.election_timeout_min * 3 / 2) ++least;
    return std::max(asked, least);
  }
  // Whether one turn of a node is enough to serve all its watchers.
  bool is_prompt() const { return config.store.slice_keys >= limits::kSliceKeys; }

  void report(const char* rule, std::optional<NodeId> member, const std::string& what,
              const Witnesses& witnesses = {}) const {
    // Once a fault has altered a node's store, the model cannot predict that node's replies.
    if (calls.is_any_altered()) return;
    violations.set_now(world.now());
    if (!member)
      return violations.report(rule, what, {.entries = {calls.last()}, .witnesses = witnesses});
    violations.report(rule, fmt::format("at {}, {}", name_of(*member), what),
                      {.nodes = {*member}, .witnesses = witnesses});
  }
};

}  // namespace vesper::sim
