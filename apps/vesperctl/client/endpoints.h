// Supplies the address from VESPER_ENDPOINTS or ETCDCTL_ENDPOINTS. A bad value is an error only if
// the command line has no address, so it cannot break a command that does not need the variable.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"

namespace vesper::ctl {

inline constexpr const char* kEndpointsUsage =
    "An address may be host:port. That means http://, or https:// with --cacert or --cert.\n"
    "Only the ADDRESS of import needs https:// to be written out.\n"
    "After a command, you can omit ADDRESS if VESPER_ENDPOINTS, or else ETCDCTL_ENDPOINTS, lists\n"
    "members, separated by commas. vesperctl uses the first member that knows a leader.";

// Adds the scheme if the address has none: https if this process has certificates or the variable
// lists https, or else http.
std::string full_address(const std::string& typed);
// For a word in the place of ADDRESS that a KEY follows. With the variable set, `put user:1 a b` is
// probably a mistake, and must not send a password to the host `user`. Errors: kInvalid.
Status refuse_possible_key(const std::string& word);

struct Endpoints {
  std::string variable;
  std::vector<std::string> addresses;  // valid, and at least one
};

// Errors: kInvalid, which names the variable with a bad value, or says how to give an address.
Result<Endpoints> read_endpoints();

// The first that knows a leader, preferably a healthy one, else the first that answers, else the
// first. It chooses before the command sends anything, because not every request is safe to retry
// at another member.
std::string choose_endpoint(const Endpoints& endpoints);

}  // namespace vesper::ctl
