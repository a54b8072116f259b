// Describes each request: its name, its keys, and whether it changes anything. Logs, load reports
// and simulated faults all use these traits. A new type of request does not compile until it has
// traits, so no write escapes the audit log.
#pragma once

#include "core/service/requests.h"

namespace vesper::service {

enum class Access : std::uint8_t { kRead, kWrite, kChangeRules, kChangeMembers };

struct RequestTraits {
  std::string_view name;  // the name of etcd's method, if exactly one method matches
  Access access;
  kv::KeyRange keys = {};               // the request's first key range; views into the request
  std::size_t bytes = keys.key.size();  // the approximate size of the request's keys and values

  bool is_write() const { return access != Access::kRead; }
};

RequestTraits traits_of(const Request& request);

}  // namespace vesper::service
