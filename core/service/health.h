// What a member says about itself, for calls, probes and metrics alike.
#pragma once

#include "core/service/environment.h"

namespace vesper::service {

// Those raised by hand, and the member's own, which last exactly as long as their cause. Sorted.
std::vector<kv::Alarm> alarms_of(const Replica& replica);
// etcd's dbSize: the keys and their history, as the limits count them. Never 0.
std::uint64_t database_size(const kv::Store& store);
// The size at which writes fail. History takes no room from the keys, so it raises this too.
// Requires: it has a store.
std::uint64_t database_quota(const Replica& replica);

}  // namespace vesper::service
