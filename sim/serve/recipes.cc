#include "sim/serve/recipes.h"

#include "sim/scenario/random/hunt_chain.h"

namespace vesper::sim {

namespace recipes {

using Kind = CallFault::Kind;
using Choice = std::optional<FaultChoice>;

// A longer deadline covers the retries too, and a longer lease is revoked instead of awaited.
const Duration longest_wait = ms(5000);
const Duration long_fault = ms(20'000);

Choice only_if(bool fits, FaultChoice fault) {
  return fits ? Choice(fault) : std::nullopt;
}

// Rounded, because a deadline arrives a little different in each run.
Duration patience_of(const Target& call) {
  return ms(100) * ((call.timeout.value_or(long_fault) + ms(50)).nanoseconds() / 100'000'000);
}

bool has_lease(const SeenCall& call) {
  return call.lease_time > Duration();
}

// --- One call fails ---

Choice lost_reply(const SeenCall& call) {
  return only_if(call.writes, {Kind::kLoseReply});
}

Choice lost_request(const SeenCall& call) {
  return only_if(call.writes, {Kind::kLoseRequest});
}

Choice failed_read(const SeenCall& call) {
  return only_if(!call.writes && call.method != "WatchEvents", failure_of(call));
}

Choice error_after_commit(const SeenCall& call) {
  return only_if(call.writes, {Kind::kErrorReply});
}

Choice refusal(const SeenCall& call) {
  using enum CallError;
  if (call.needs_leader) return {{Kind::kError, {}, kNoLeader}};
  if (call.is_watch() || call.is_renewal()) return {{Kind::kError, {}, kStopped}};
  if (call.has_token && call.nth % 2 == 0) return {{Kind::kError, {}, kInvalidToken}};
  if (call.writes) return {{Kind::kError, {}, kTooManyRequests}};
  return only_if(call.has_keys && !call.is_serializable, {Kind::kError, {}, kLeaderChanged});
}

// Nearly every test sets up or registers its keys with plain writes, which nothing can guard
// against arriving after their retry.
Choice late_request(const SeenCall& call) {
  const bool is_plain = call.method == "Put" || call.method == "DeleteRange";
  return only_if(call.writes && (!is_plain || (has_lease(call) && call.lease == 0)),
                 {Kind::kLateRequest});
}

// --- Leases ---

// A write with a lease takes a lock. The others may rely on one: a rival acts while they wait.
Choice deposed_writer(const SeenCall& call) {
  return only_if(has_lease(call) && call.writes && call.has_keys && call.lease == 0,
                 {Kind::kEndLease, std::min(ms(1500), patience_of(call) * 2 / 3)});
}

Choice revoked_lease(const SeenCall& call) {
  return only_if(has_lease(call) && (call.lease != 0 || !call.writes), {Kind::kEndLease});
}

Choice expired_lease(const SeenCall& call) {
  if (!has_lease(call) || call.lease == 0 || call.lease_time > longest_wait) return std::nullopt;
  if (call.is_renewal())
    return only_if(call.time_left > call.lease_time * 2 / 3, {Kind::kWithholdKeepAlives});
  return {{Kind::kStallReply, call.lease_time + ms(1500)}};
}

// --- Watches and listings ---

Choice compaction(const SeenCall& call) {
  return only_if(call.is_watch() || call.revision != 0, {Kind::kCompact});
}

Choice broken_stream(const SeenCall& call) {
  return only_if(call.is_steady() || call.is_watch(), {Kind::kLoseReply, ms(1000)});
}

// It has no effect if the program waits until the watcher exists, so it gets few runs of its own.
Choice late_watch(const SeenCall& call) {
  return only_if(call.revision == 0 && call.nth_of_method == 1, {Kind::kLateWatch});
}

Choice stale_read(const SeenCall& call) {
  return only_if(call.is_serializable, {Kind::kLagMember});
}

// Other calls overtake it.
Choice delay(const SeenCall& call) {
  if (call.method == "Watch" && call.revision == 0 && call.nth_of_method > 1)
    return {{Kind::kLateWatch}};
  return only_if(!call.is_renewal(), {call.writes ? Kind::kStallRequest : Kind::kStallReply,
                                      std::min(ms(300), patience_of(call) / 4)});
}

// --- Members ---

// With only one member, a program can do nothing but wait.
Choice cut_member(const SeenCall& call) {
  return only_if(call.is_early, {Kind::kCutMember, call.has_other_member ? long_fault : ms(3000)});
}

Choice silence(const SeenCall& call) {
  return only_if(call.is_early, {Kind::kSilence, long_fault});
}

Choice outage(const SeenCall& call) {
  return only_if(call.is_early, {Kind::kOutage, ms(12'000)});
}

Choice restart(const SeenCall& call) {
  return only_if(call.is_early, {Kind::kRestartMember});
}

using enum Recipe::Harm;
constexpr Recipe kAll[] = {
    {kCall, lost_reply},       {kSession, compaction}, {kSession, deposed_writer},
    {kSession, revoked_lease}, {kCall, lost_request},  {kSession, broken_stream},
    {kNoError, late_watch},    {kNoError, stale_read}, {kLong, outage},
    {kLong, cut_member},       {kLong, silence},       {kCall, failed_read},
    {kSession, expired_lease}, {kNoError, delay},      {kCall, error_after_commit},
    {kCall, refusal},          {kCall, late_request},  {kSession, restart}};

}  // namespace recipes

std::span<const Recipe> all_recipes() {
  return recipes::kAll;
}

FaultChoice failure_of(const Target& call) {
  using enum CallFault::Kind;
  const Duration patience = recipes::patience_of(call);
  if (call.writes && !call.method.starts_with("Lease")) return {kError};
  if (patience <= recipes::longest_wait) return {kStallReply, patience + ms(200)};
  return call.writes ? FaultChoice{kError, {}, CallError::kTooManyRequests}
                     : FaultChoice{kLoseRequest};
}

}  // namespace vesper::sim
