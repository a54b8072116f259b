// Takes a node's address from the environment variable VESPER_ENDPOINTS or ETCDCTL_ENDPOINTS if the
// command line has no address. Commands that do have an address ignore an invalid variable.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace vesper::ctl {

inline constexpr const char* kEndpointsUsage =
    "An address may be host:port. That means http://, or https:// with --cacert or --cert.\n"
    "An address may be a list, with commas.\n"
    "After a command, you can omit ADDRESS if VESPER_ENDPOINTS, or else ETCDCTL_ENDPOINTS, lists\n"
    "members, separated by commas. vesperctl uses the first member that knows a leader.\n"
    "backup, import and undo can go on at another member of the list.";

// Adds a scheme if the address has none. The scheme is https if vesperctl was given TLS files, or
// if the first address in the environment variable uses https. Otherwise it is http.
std::string full_address(const std::string& typed);
// Refuses a first argument that could be either host:port or a key, if the environment variable is
// set and does not list that address. For example, `put user:1 a b` is then probably a mistake, and
// must not send a password to the host `user`. Errors: kInvalid.
Status refuse_possible_key(const std::string& word);

// Whether the word is host:port, and the environment variable lists that address.
bool is_listed_address(const std::string& word);
// Whether the word is host:port, and much more likely an address than a key or a path: the address
// is listed, or its host is an IP address or localhost. False for user:1 and backup.12:30.
bool is_evident_address(const std::string& word);

struct Endpoints {
  std::string variable;
  std::vector<std::string> addresses;  // valid, and at least one
};

// Errors: kInvalid, which names an empty or invalid variable, or says how to give an address.
Result<Endpoints> read_endpoints();

// Returns the first healthy member that knows a leader. The fallbacks are, in order: any member
// that knows a leader, any member that answers, and nullopt. A single address is not probed. Takes
// at most half of the command's `timeout`.
std::optional<std::string> find_endpoint(const std::vector<std::string>& addresses,
                                         std::chrono::milliseconds timeout);
// If the word is a list of addresses with commas, returns the member that find_endpoint() chooses,
// or else the first. Any other word is returned as it is.
std::string one_of_list(const std::string& word, std::chrono::milliseconds timeout);
// Like find_endpoint, but the last fallback is the first address, with a message. The choice is
// made before the command sends its request, because not every request is safe to retry at another
// member.
std::string choose_endpoint(const Endpoints& endpoints, std::chrono::milliseconds timeout);

}  // namespace vesper::ctl
