// Generates requests for boundary testing. A request consists of details, such as a key, a revision
// or the length of a list, and each detail is only just valid. A near miss is the same request with
// exactly one detail spoiled. The generator predicts no reply: the checkers' models judge both.
// All keys begin with "n/".
#pragma once

#include "core/base/random.h"
#include "core/service/requests.h"

namespace vesper::sim::near_miss {

// Has only a certificate, and the permissions of set_up_requests.
inline constexpr std::string_view kUser = "near";
// kUser may read all keys of the first lease, and write all keys of the second, but not vice versa.
inline constexpr kv::LeaseId kReadableLease = INT64_MIN;
inline constexpr kv::LeaseId kWritableLease = INT64_MAX;
// The key of Proclaim and Resign.
inline constexpr std::string_view kLeaderKey = "n/g";

// The requests with which root creates kUser and its roles, in order.
const std::vector<service::Request>& set_up_requests();
// Puts the keys that the requests expect. Requires: both leases exist.
kv::Transaction fixture();

// The state of the store that decides where the boundaries are.
struct State {
  kv::Revision revision = 1;
  kv::Revision compacted = 0;
  kv::Revision leader_created = 1;  // of kLeaderKey
  kv::Revision lease_serial = 1;    // of kWritableLease
  std::string value;                // to write
};

struct Drawn {
  service::Request request = service::CheckHealth();
  std::optional<service::Message> message;  // to send, if the request opens a stream
  std::string_view user = kUser;
  std::size_t details = 0;  // at least 1
};

// Equal streams give equal requests, except for the detail with the number `spoiled`.
Drawn draw(RandomStream& draws, const State& state, std::optional<std::size_t> spoiled = {});

}  // namespace vesper::sim::near_miss
