// The keys of each table, listed once for all visitors: the parser reads them, the serializer
// writes them, and `drawn` draws them. A visitor has field(key, member) for every type used here.
#pragma once

#include "sim/scenario/scenario.h"

namespace vesper::sim {

template <class Visitor>
void visit_fields(Visitor& visitor, ClusterSpec& cluster) {
  visitor.field("nodes", cluster.nodes);
  visitor.field("spares", cluster.spares);
  visitor.field("election_timeout_min", cluster.election_timeout_min);
  visitor.field("election_timeout_max", cluster.election_timeout_max);
  visitor.field("heartbeat_interval", cluster.heartbeat_interval);
  visitor.field("request_timeout", cluster.request_timeout);
  visitor.field("append_entries_max", cluster.append_entries_max);
  visitor.field("append_bytes_max", cluster.append_bytes_max);
  visitor.field("inflight_appends_max", cluster.inflight_appends_max);
  visitor.field("uncommitted_bytes_max", cluster.uncommitted_bytes_max);
  visitor.field("segment_bytes", cluster.segment_bytes);
  visitor.field("sessions_max", cluster.sessions_max);
  visitor.field("session_numbers_max", cluster.session_numbers_max);
  visitor.field("snapshot_entries", cluster.snapshot_entries);
  visitor.field("snapshot_bytes", cluster.snapshot_bytes);
  visitor.field("trailing_entries", cluster.trailing_entries);
  visitor.field("log_cache_bytes", cluster.log_cache_bytes);
  visitor.field("snapshot_chunk_bytes", cluster.snapshot_chunk_bytes);
  visitor.field("turn_delay_max", cluster.turn_delay_max);
  visitor.field("lease_reads", cluster.lease_reads);
  visitor.field("lease_drift_ppm", cluster.lease_drift_ppm);
  visitor.field("check_interval", cluster.check_interval);
  visitor.field("scrub_pairs", cluster.scrub_pairs);
  visitor.field("store_bytes_max", cluster.store.bytes_max);
  visitor.field("history_bytes_max", cluster.store.history_bytes_max);
  visitor.field("history_time", cluster.store.history_time);
  visitor.field("slice_keys", cluster.store.slice_keys);
  visitor.field("slice_pause", cluster.store.slice_pause);
  visitor.field("memory_limit", cluster.store.memory_limit);
  visitor.field("memory_step", cluster.store.memory_step);
  visitor.field("preformed", cluster.preformed);
  visitor.field("named", cluster.named);
  visitor.field("version", cluster.version);
}

template <class Visitor>
void visit_fields(Visitor& visitor, DelaySpec& delay) {
  visitor.field("distribution", delay.distribution);
  visitor.field("min", delay.min);
  visitor.field("mean", delay.mean);
  visitor.field("max", delay.max);
}

template <class Visitor>
void visit_fields(Visitor& visitor, BurstSpec& burst) {
  visitor.field("drop", burst.drop);
  visitor.field("mean_good", burst.mean_good);
  visitor.field("mean_bad", burst.mean_bad);
}

template <class Visitor>
void visit_fields(Visitor& visitor, LinkSpec& link) {
  visitor.field("delay", link.delay);
  visitor.field("drop", link.drop);
  visitor.field("duplicate", link.duplicate);
  visitor.field("burst", link.burst);
  visitor.field("corrupt", link.corrupt);
  visitor.field("replay", link.replay);
  visitor.field("replay_age", link.replay_age);
}

template <class Visitor>
void visit_fields(Visitor& visitor, DiskSpec& disk) {
  visitor.field("sync", disk.sync);
  visitor.field("on_crash", disk.on_crash);
  visitor.field("spikes", disk.spikes);
  visitor.field("spike", disk.spike);
}

template <class Visitor>
void visit_fields(Visitor& visitor, ClockSpec& clock) {
  visitor.field("drift_ppm", clock.drift_ppm);
  visitor.field("offset", clock.offset);
}

template <class Visitor>
void visit_fields(Visitor& visitor, ClientsSpec& clients) {
  visitor.field("count", clients.count);
  visitor.field("keys", clients.keys);
  visitor.field("rate", clients.rate);
  visitor.field("put", clients.put);
  visitor.field("value_bytes", clients.value_bytes);
  visitor.field("timeout", clients.timeout);
  visitor.field("stray", clients.stray);
  visitor.field("calls", clients.calls);
  visitor.field("keepers", clients.keepers);
  visitor.field("watchers", clients.watchers);
  visitor.field("users", clients.users);
  visitor.field("sessions", clients.sessions);
  visitor.field("twice", clients.twice);
  visitor.field("follower_reads", clients.follower_reads);
  visitor.field("lose_requests", clients.lose_requests);
  visitor.field("lose_answers", clients.lose_answers);
  visitor.field("delay", clients.delay);
  visitor.field("only", clients.only);
}

template <class Visitor>
void visit_fields(Visitor& visitor, ServiceSpec& spec) {
  visitor.field("writers", spec.writers);
  visitor.field("watchers", spec.watchers);
  visitor.field("lease_holders", spec.lease_holders);
  visitor.field("candidates", spec.candidates);
  visitor.field("operators", spec.operators);
  visitor.field("compact_every", spec.compact_every);
  visitor.field("users", spec.users);
  visitor.field("think_time", spec.think_time);
  visitor.field("fault_every", spec.fault_every);
  visitor.field("token_seconds", spec.token_seconds);
  visitor.field("requests_max", spec.requests_max);
  visitor.field("stream_bytes", spec.stream_bytes);
  visitor.field("message_bytes", spec.message_bytes);
  visitor.field("keep_alive_window", spec.keep_alive_window);
  visitor.field("window_bytes", spec.window_bytes);
  visitor.field("call_slots", spec.call_slots);
  visitor.field("only", spec.only);
}

}  // namespace vesper::sim
