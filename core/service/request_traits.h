// What each request is called, which keys it names, and whether it asks for a change. Logs, load
// reports and simulated faults all ask here. There is no default, so a new request does not compile
// until it is declared, and no write escapes the audit log.
#pragma once

#include "core/service/requests.h"

namespace vesper::service {

enum class Access : std::uint8_t { kRead, kWrite, kChangeRules, kChangeMembers };

struct RequestTraits {
  std::string_view name;  // that of etcd's method, if it has just one
  Access access;
  kv::KeyRange keys = {};               // the first that it names, as views into the request
  std::size_t bytes = keys.key.size();  // about those of its keys and values

  bool is_write() const { return access != Access::kRead; }
};

RequestTraits traits_of(const Request& request);

}  // namespace vesper::service
