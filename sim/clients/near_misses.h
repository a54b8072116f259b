// Generates requests for boundary testing. A request consists of details, such as a key, a revision
// or the length of a list, and each detail is only just valid. A near miss is the same request with
// exactly one detail spoiled. The generator does not predict replies: the checkers' models judge
// the replies to valid requests and to near misses. All keys begin with "n/".
#pragma once

#include "core/base/random.h"
#include "core/service/requests.h"

namespace vesper::sim::near_miss {

// This user has a certificate but no password, and gets its permissions from set_up_requests().
inline constexpr std::string_view kUser = "near";
// kUser may read all keys of kReadableLease, but may not write all of them. kUser may write all
// keys of kWritableLease, but may not read all of them.
inline constexpr kv::LeaseId kReadableLease = INT64_MIN;
inline constexpr kv::LeaseId kWritableLease = INT64_MAX;
// The key that the generated Proclaim and Resign requests use.
inline constexpr std::string_view kLeaderKey = "n/g";

// The requests with which root creates kUser and its roles, in order.
const std::vector<service::Request>& set_up_requests();
// Returns a transaction that puts the keys which the generated requests expect.
// Requires: kReadableLease and kWritableLease exist.
kv::Transaction fixture();

// The state of the store that decides where the boundaries are.
struct State {
  kv::Revision revision = 1;
  kv::Revision compacted = 0;
  kv::Revision leader_created = 1;  // the create revision of kLeaderKey
  // The serial number of kWritableLease, which tells it apart from earlier leases with the same id.
  kv::Revision lease_serial = 1;
  std::string value;     // the value that requests write
  RequestLimits limits;  // of the members
};

struct Drawn {
  service::Request request = service::CheckHealth();
  std::optional<service::Message> message;  // to send, if the request opens a stream
  std::string_view user = kUser;
  std::size_t details = 0;  // how many details the request has; at least 1
};

// Generates a request. If `spoiled` is set, the detail with that index is invalid. Two calls with
// equal `draws` and `state` return requests that differ only in their spoiled details.
Drawn draw(RandomStream& draws, const State& state, std::optional<std::size_t> spoiled = {});

}  // namespace vesper::sim::near_miss
