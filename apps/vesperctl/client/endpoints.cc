#include "apps/vesperctl/client/endpoints.h"

#include <arpa/inet.h>

#include <algorithm>
#include <cstdlib>

#include "apps/typed_address.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/own_cluster.h"
#include "apps/vesperctl/commands.h"
#include "core/base/text.h"
#include "net/address/ip_list.h"

namespace vesper::ctl {

namespace {

constexpr std::chrono::milliseconds kEndpointTimeout{1000};

// Whether the member may refuse requests although it knows a leader.
bool is_impaired(const NodeStatus& node) {
  return node.is_disk_full || !node.is_current || !node.lost_files.empty() || !node.ailment.empty();
}

const char* scheme_by_files() {
  return Api::has_tls_files() ? "https" : "http";
}

bool is_set(const char* variable) {
  const char* const value = std::getenv(variable);
  return value != nullptr && !trim_blanks(value).empty();
}

Result<Endpoints> endpoints_in(const std::string& variable) {
  Endpoints endpoints{.variable = variable};
  const bool has_files_of_etcdctl =
      variable == "ETCDCTL_ENDPOINTS" && (is_set("ETCDCTL_CACERT") || is_set("ETCDCTL_CERT"));
  const char* const scheme = has_files_of_etcdctl ? "https" : scheme_by_files();
  const char* const value = std::getenv(variable.c_str());
  for (std::string_view rest = value == nullptr ? "" : value; !rest.empty();) {
    const std::string_view typed = rest.substr(0, rest.find_first_of(", \t\n"));
    rest.remove_prefix(std::min(typed.size() + 1, rest.size()));
    const std::string address = net::tidy_address(typed);
    if (address.empty()) continue;
    const auto parsed = net::parse_address(app::with_scheme(address, scheme));
    if (!parsed.ok())
      return Error{ErrorCode::kInvalid,
                   variable + ": " + escape_unprintable(parsed.error().message)};
    endpoints.addresses.push_back(parsed.value().line);
  }
  return endpoints;
}

}  // namespace

std::string full_address(const std::string& typed) {
  const Result<Endpoints> listed = read_endpoints();
  const bool lists_tls = listed.ok() && listed.value().addresses.front().starts_with("https:");
  return app::with_scheme(typed, lists_tls ? "https" : scheme_by_files());
}

Status refuse_possible_key(const std::string& word) {
  const Result<Endpoints> listed = read_endpoints();
  if (!app::is_host_and_port(word) || !listed.ok() || is_listed_address(word)) return {};
  return invalid("'" + word + "' could be a key or an address, and is not in " +
                 listed.value().variable + ". For an address, write " + full_address(word) +
                 ". For a key, check the number of arguments");
}

bool is_listed_address(const std::string& word) {
  const Result<Endpoints> listed = read_endpoints();
  return app::is_host_and_port(word) && listed.ok() &&
         std::ranges::contains(listed.value().addresses, full_address(word));
}

bool is_evident_address(const std::string& word) {
  if (!app::is_host_and_port(word)) return false;
  const std::string host = word.substr(0, word.rfind(':'));
  in_addr ignored{};
  return host == "localhost" || host.starts_with('[') ||
         ::inet_pton(AF_INET, host.c_str(), &ignored) == 1 || is_listed_address(word);
}

Result<Endpoints> read_endpoints() {
  for (const std::string variable : {"VESPER_ENDPOINTS", "ETCDCTL_ENDPOINTS"}) {
    if (std::getenv(variable.c_str()) == nullptr) continue;
    Result<Endpoints> found = endpoints_in(variable);
    if (!found.ok() || !found.value().addresses.empty()) return found;
    // After VESPER_ENDPOINTS=$UNSET, the next variable may lead to another cluster.
    return invalid("ADDRESS is missing, and " + variable +
                   " is empty: list the members in that variable, or unset it");
  }
  return Error{ErrorCode::kInvalid,
               "ADDRESS is missing: give it as http://host:port, or set VESPER_ENDPOINTS"};
}

std::optional<std::string> find_endpoint(const std::vector<std::string>& addresses,
                                         std::chrono::milliseconds timeout) {
  if (addresses.size() == 1) return addresses.front();
  const auto is_healthy = [](const NodeStatus& node) { return node.leader && !is_impaired(node); };
  const std::chrono::milliseconds patience = std::min(kEndpointTimeout, timeout / 4);
  std::vector<NodeStatus> all{identify(addresses.front(), patience)};
  if (!is_healthy(all.front())) {
    for (NodeStatus& each : identify_all({addresses.begin() + 1, addresses.end()}, patience))
      all.push_back(std::move(each));
  }
  auto best = std::ranges::find_if(all, is_healthy);
  if (best == all.end())
    best =
        std::ranges::find_if(all, [](const NodeStatus& node) { return node.leader.has_value(); });
  if (best == all.end()) {
    best = std::ranges::find_if(
        all, [](const NodeStatus& node) { return node.is_reachable || !node.refusal.empty(); });
  }
  return best == all.end() ? std::nullopt : std::optional(best->address);
}

std::string one_of_list(const std::string& word, std::chrono::milliseconds timeout) {
  std::vector<std::string> addresses;
  for (const std::string& each : split_exactly(word)) {
    const std::string typed = net::tidy_address(each);
    const auto parsed = net::parse_address(full_address(typed));
    if (!parsed.ok() || !typed.contains(':')) return word;
    addresses.push_back(parsed.value().line);
  }
  return addresses.size() == 1 ? word
                               : find_endpoint(addresses, timeout).value_or(addresses.front());
}

std::string choose_endpoint(const Endpoints& endpoints, std::chrono::milliseconds timeout) {
  if (std::optional<std::string> found = find_endpoint(endpoints.addresses, timeout)) return *found;
  const std::string& first = endpoints.addresses.front();
  fail("no member in " + endpoints.variable + " answers; retrying " + first);
  return first;
}

}  // namespace vesper::ctl
