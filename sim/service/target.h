// What a fault can be aimed at: a request, a message of a stream, or a watcher's events.
#pragma once

#include <memory>

#include "sim/service/call.h"
#include "sim/service/fault_model.h"

namespace vesper::sim {

struct Target {
  std::string_view method;             // of kCallMethods; empty: nothing is aimed at this
  std::vector<std::string_view> keys;  // a written one is first. Views into the call or message
  bool writes = false;                 // in any branch
  kv::LeaseId lease = 0;               // that it renews, or gives to a key
  kv::Revision revision = 0;           // of a Range, or the first of a watcher; 0: the present
  bool deletes = false;                // or tells of a deletion
  bool is_serializable = false;

  // The connection adds these:
  std::uint64_t call = 0;  // ClientCall::id
  std::string client;
  bool is_outside = false;  // a real program, whose other connections are not known
  NodeId member;
  std::optional<Duration> timeout;
  bool needs_leader = false;
  bool has_token = false;

  // The injector adds these:
  Instant at;
  std::string test;                         // the counts are of this one
  std::string prefix;                       // of the first key, without what looks like an id
  std::uint64_t nth = 0;                    // of this method and prefix
  std::uint64_t nth_of_method = 0;          // with any key
  std::shared_ptr<const FaultModel> model;  // from the control URL; nullptr: none
  Duration lease_time;  // the longest time to live that a fault here has to outlast
};

Target target_of(const ClientCall& call);
Target target_of(const service::Message& message);
Target target_of(const service::Reply& reply);

}  // namespace vesper::sim
