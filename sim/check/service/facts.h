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

// A request of a service to its node.
struct Exchange {
  std::uint64_t serial = 0;  // counts the member's requests
  node::Request request;     // its views have expired
  SharedCall call;
  node::Answer answer;
  bool is_cancelled = false;
};

// What is known of a member since its last start.
struct MemberFacts {
  NodeId id;
  Instant started;  // instants are by its own clock
  // Grows only while the member takes turns, so that a pause, a slow machine or a jump of the clock
  // makes no call late.
  Duration uptime;
  Instant last_turn;
  std::optional<Instant> led_at;         // when it last knew a leader
  Duration led_uptime;                   // its uptime at led_at
  std::optional<Duration> lost_uptime;   // when it last had been without one for long
  std::optional<Duration> alone_uptime;  // the same, for the time of a call
  std::optional<Instant> drained_at;
  bool is_stopping = false;
  // The member has led, or has served a rotating client, and has neither lost its leader nor begun
  // to lag since. So no call needs to wait for a proof (core/service/fitness.h).
  bool is_proven = false;
  std::uint64_t lasting_shortages = 0;  // turns after which the node waited for no reader
  Index enforced;                       // it has this entry, and has applied it in an earlier life

  std::uint64_t submitted = 0;
  std::map<RequestId, Exchange> waiting;
  std::vector<Exchange> answered;  // since the service last ran
  std::uint64_t failed_write = 0;  // the highest Exchange::serial of a write that failed
};

// When a call or a message came to its member.
struct Arrival {
  Index newest;  // applied by any node: a linearizable read sees it
  Index own;     // applied by this one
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
    for (Index at = since; at <= calls.last(); at = at.next()) {
      if (holds(calls.state_after(at))) return true;
    }
    return false;
  }
  std::optional<kv::KeyValue> find(std::string_view key, kv::Revision at) const {
    const auto found = model.find({key, {}}, at);
    return found.empty() ? std::nullopt : std::optional(found.front());
  }

  // How long a member may wait for its first leader, and how long so many steps in a row may take.
  Duration start_time() const {
    return config.raft.election_timeout_max * 3 + config.hello_interval * 10;
  }
  Duration time_for(std::int64_t steps) const {
    return config.store.call_timeout * steps + Duration::seconds(1);
  }
  // The length of a wait in this run, which a knob may have scaled.
  Duration wait(WaitKind kind, Duration real) const { return config.raft.waits.of(kind, real); }
  // Whether one turn of a node is enough to serve all its watchers.
  bool is_prompt() const { return config.store.slice_keys >= limits::kSliceKeys; }

  void report(const char* rule, std::optional<NodeId> member, const std::string& what,
              const Witnesses& witnesses = {}) const {
    if (calls.is_any_altered()) return;  // the model does not know that node's state
    violations.set_now(world.now());
    if (!member)
      return violations.report(rule, what, {.entries = {calls.last()}, .witnesses = witnesses});
    violations.report(rule, fmt::format("at {}, {}", name_of(*member), what),
                      {.nodes = {*member}, .witnesses = witnesses});
  }
};

}  // namespace vesper::sim
