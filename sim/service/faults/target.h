// A Target describes something that a fault can be aimed at: a request, a message of a stream, or a
// batch of a watcher's events.
#pragma once

#include <memory>

#include "sim/service/call.h"
#include "sim/service/faults/fault_model.h"

namespace vesper::sim {

struct Target {
  std::string_view method;             // one of kCallMethods; empty: no fault can hit this target
  std::vector<std::string_view> keys;  // views into the call or message; a written key is first
  bool writes = false;                 // for a transaction: in either branch
  kv::LeaseId lease = 0;               // the lease that the call renews or attaches a key to
  kv::Revision revision = 0;           // where a Range reads or a watch starts; 0: the present
  bool deletes = false;                // the call deletes keys, or an event reports a deletion
  bool is_serializable = false;
  // The call attaches a lease to its first key only if a condition holds, as when it takes a lock.
  bool claims = false;
  std::string_view expiring_key;  // the call puts this key with a ttl, or renews the key

  // The connection adds these:
  std::uint64_t call = 0;  // ClientCall::id
  std::string client;
  bool is_outside = false;  // the client is a real program, which may have other connections too
  NodeId member;
  std::optional<Duration> timeout;
  bool needs_leader = false;
  bool has_token = false;

  // The injector adds these:
  Instant at;
  std::string test;                         // the current test; each test counts its calls anew
  std::string prefix;                       // the first key, up to what looks like an id
  std::uint64_t nth = 0;                    // counts the calls with this method and prefix
  std::uint64_t nth_of_method = 0;          // counts the calls with this method
  std::shared_ptr<const FaultModel> model;  // from the control URL; nullptr: none
  std::string key;                          // a copy of the first key
  // The longest TTL among the leases that a fault here would act on, for each WhoseLeases.
  Duration lease_time;
  Duration callers_lease_time;
  Duration waiters_lease_time;
};

Target target_of(const ClientCall& call);
Target target_of(const service::Message& message);
Target target_of(const service::Reply& reply);

}  // namespace vesper::sim
