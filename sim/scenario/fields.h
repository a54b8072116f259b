// The keys of each table, listed once for all visitors: the parser reads them, the serializer
// writes them, and `drawn` draws them. A visitor has field(key, member) for every type used here.
#pragma once

#include "sim/scenario/scenario.h"

namespace vesper::sim {

template <class Visitor>
void visit_fields(Visitor& visitor, ClusterSpec& cluster) {
  visit_cluster_keys(cluster, [&](const ClusterKey& key, auto& value, auto& /*setting*/) {
    visitor.field(KeyWord{key.name, key.meaning}, value);
  });
  for (std::size_t i = 0; i < cluster.knobs.size(); ++i)
    visitor.field(all_knobs()[i].key, cluster.knobs[i]);
}

template <class Visitor>
void visit_fields(Visitor& visitor, DelaySpec& delay) {
  visitor.field(KeyWord{"distribution", "how each delay is drawn"}, delay.distribution);
  visitor.field(KeyWord{"min", "shortest delay"}, delay.min);
  visitor.field(KeyWord{"mean", "average delay; only for `exponential`"}, delay.mean);
  visitor.field(KeyWord{"max", "longest delay; only for `uniform`"}, delay.max);
}

template <class Visitor>
void visit_fields(Visitor& visitor, BurstSpec& burst) {
  visitor.field(KeyWord{"drop", "a message is lost during a burst"}, burst.drop);
  visitor.field(KeyWord{"mean_good", "average time between bursts"}, burst.mean_good);
  visitor.field(KeyWord{"mean_bad", "average length of a burst"}, burst.mean_bad);
}

template <class Visitor>
void visit_fields(Visitor& visitor, LinkSpec& link) {
  visitor.field(KeyWord{"delay", "latency of each message"}, link.delay);
  visitor.field(KeyWord{"drop", "a message is lost"}, link.drop);
  visitor.field(KeyWord{"drop_above", "longer messages are lost, as with a wrong MTU; 0: none"},
                link.drop_above);
  visitor.field(KeyWord{"drop_bulk", "a message is lost in the lane of entries and snapshots"},
                link.drop_bulk);
  visitor.field(KeyWord{"duplicate", "a message arrives twice"}, link.duplicate);
  visitor.field(KeyWord{"burst", "periods with many losses"}, link.burst);
  visitor.field(KeyWord{"corrupt", "a message arrives corrupted"}, link.corrupt);
  visitor.field(KeyWord{"replay", "an old message arrives again"}, link.replay);
  visitor.field(KeyWord{"replay_age", "greatest age of that message"}, link.replay_age);
  visitor.field(KeyWord{"bandwidth", "of each direction; 0: unlimited"}, link.bandwidth);
  visitor.field(KeyWord{"queue", "what may wait for it in each lane; 0: the real size"},
                link.queue);
}

template <class Visitor>
void visit_fields(Visitor& visitor, DiskSpec& disk) {
  visitor.field(KeyWord{"sync", "latency of fsync"}, disk.sync);
  visitor.field(KeyWord{"on_crash", "what a crash does to unsynced data; `tear` keeps a prefix"},
                disk.on_crash);
  visitor.field(KeyWord{"spikes", "an operation is slow"}, disk.spikes);
  visitor.field(KeyWord{"spike", "its additional latency"}, disk.spike);
  visitor.field(KeyWord{"size", "for all files; 0: unlimited"}, disk.size);
  visitor.field(KeyWord{"throughput", "of reads and writes together; 0: unlimited"},
                disk.throughput);
}

template <class Visitor>
void visit_fields(Visitor& visitor, CpuSpec& cpu) {
  visitor.field(KeyWord{"per_input", "cost of a message, a request or a disk completion"},
                cpu.per_input);
  visitor.field(KeyWord{"per_kib", "cost of 1 KiB of messages or disk I/O"}, cpu.per_kib);
  visitor.field(KeyWord{"per_key", "cost of a key that is applied, read or watched"}, cpu.per_key);
}

template <class Visitor>
void visit_fields(Visitor& visitor, ClockSpec& clock) {
  visitor.field(KeyWord{"drift_ppm", "how much faster the clock runs"}, clock.drift_ppm);
  visitor.field(KeyWord{"offset", "how far it is ahead"}, clock.offset);
}

template <class Visitor>
void visit_fields(Visitor& visitor, FaultModel& model) {
  visitor.field(KeyWord{"kinds", "only these faults of calls, or errors"}, model.kinds);
  visitor.field(KeyWord{"without", "leaves these out"}, model.without);
  visitor.field(KeyWord{"with", "adds rare faults, such as `restore`"}, model.with);
  visitor.field(KeyWord{"longest", "no fault lasts longer"}, model.longest);
}

template <class Visitor>
void visit_fields(Visitor& visitor, ClientsSpec& clients) {
  visitor.field(KeyWord{"count", "clients in the group"}, clients.count);
  visitor.field(KeyWord{"keys", "keys that they share"}, clients.keys);
  visitor.field(KeyWord{"rate", "operations of the whole group"}, clients.rate);
  visitor.field(KeyWord{"put", "an operation is a write"}, clients.put);
  visitor.field(KeyWord{"value_bytes", "smallest value; with `calls`, the largest"},
                clients.value_bytes);
  visitor.field(KeyWord{"timeout", "how long a client waits"}, clients.timeout);
  visitor.field(KeyWord{"stray", "an operation begins at a random node, not the last leader"},
                clients.stray);
  visitor.field(KeyWord{"calls", "they send all operations of the store to any node"},
                clients.calls);
  visitor.field(KeyWord{"keepers", "they renew the leases of another group with `calls`"},
                clients.keepers);
  visitor.field(KeyWord{"expiring", "they put keys with a ttl, and renew them"}, clients.expiring);
  visitor.field(KeyWord{"watchers", "they watch the keys of another group with `calls`"},
                clients.watchers);
  visitor.field(
      KeyWord{"users", "with `calls`: they change users and roles; every client has a user"},
      clients.users);
  visitor.field(KeyWord{"sessions", "they retry puts idempotently"}, clients.sessions);
  visitor.field(KeyWord{"twice", "with `sessions`: an attempt is sent twice"}, clients.twice);
  visitor.field(KeyWord{"follower_reads", "a follower may answer a get"}, clients.follower_reads);
  visitor.field(KeyWord{"lose_requests", "a request is lost"}, clients.lose_requests);
  visitor.field(KeyWord{"lose_answers", "an answer is lost"}, clients.lose_answers);
  visitor.field(KeyWord{"delay", "latency to the nodes; default: as `[network]`"}, clients.delay);
  visitor.field(KeyWord{"region", "they share [its links](../simulate/what-if.md#regions)"},
                clients.region);
  visitor.field(KeyWord{"only", "the only operations that they make"}, clients.only);
}

template <class Visitor>
void visit_fields(Visitor& visitor, ServiceSpec& spec) {
  visitor.field(KeyWord{"writers", "clients that use keys"}, spec.writers);
  visitor.field(KeyWord{"watchers", "clients that watch"}, spec.watchers);
  visitor.field(KeyWord{"lease_holders", "clients that use leases"}, spec.lease_holders);
  visitor.field(KeyWord{"slow_readers", "clients that slowly watch their own bursts of writes"},
                spec.slow_readers);
  visitor.field(KeyWord{"boundary_testers",
                        "clients whose requests are just valid, or invalid in one detail"},
                spec.boundary_testers);
  visitor.field(
      KeyWord{"candidates", "clients that lock, campaign, observe and make guarded writes"},
      spec.candidates);
  visitor.field(KeyWord{"operators",
                        "clients for maintenance, snapshots, alarms and membership. They add the "
                        "`spares`, unless a step `members` exists"},
                spec.operators);
  visitor.field(KeyWord{"compact_every", "a client compacts this often, like Kubernetes"},
                spec.compact_every);
  visitor.field(KeyWord{"users", "clients log in, while passwords and permissions keep changing"},
                spec.users);
  visitor.field(KeyWord{"think_time", "a client's average time between operations"},
                spec.think_time);
  visitor.field(
      KeyWord{"fault_every", "average time between its pauses, disconnects and crashes; 0s: none"},
      spec.fault_every);
  visitor.field(KeyWord{"token_seconds", "lifetime of an unused token"}, spec.token_seconds);
  visitor.field(KeyWord{"renews_tokens", "each use of a token restarts its lifetime"},
                spec.renews_tokens);
  visitor.field(KeyWord{"tokens_max", "tokens and logins that a member remembers"},
                spec.tokens_max);
  visitor.field(KeyWord{"bcrypt", "passwords also get a bcrypt hash, or are set as one"},
                spec.bcrypt);
  visitor.field(
      KeyWord{"passwordless_nodes",
              "so many nodes, from n0 on, accept only certificates, and no passwords or tokens"},
      spec.passwordless_nodes);
  visitor.field(KeyWord{"converts_snapshots", "saved snapshots pass through a converter"},
                spec.converts_snapshots);
  visitor.field(KeyWord{"short_event_bytes", "larger unread events are kept as a position"},
                spec.short_event_bytes);
  visitor.field(KeyWord{"requests_max", "waiting requests per member"}, spec.requests_max);
  visitor.field(KeyWord{"stream_bytes", "memory for a member's streams"}, spec.stream_bytes);
  visitor.field(KeyWord{"message_bytes", "size of a watch message"}, spec.message_bytes);
  visitor.field(KeyWord{"keep_alive_window", "waiting keep-alives per stream"},
                spec.keep_alive_window);
  visitor.field(KeyWord{"window_bytes", "a stream's flow-control window"}, spec.window_bytes);
  visitor.field(KeyWord{"call_slots", "concurrent RPCs per connection"}, spec.call_slots);
  visitor.field(KeyWord{"only", "the only operations that they make"}, spec.only);
}

}  // namespace vesper::sim
