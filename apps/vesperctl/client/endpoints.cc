#include "apps/vesperctl/client/endpoints.h"

#include <algorithm>
#include <cstdlib>

#include "apps/spelling.h"
#include "apps/typed_address.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "core/base/text.h"
#include "net/address/ip_list.h"
#include "net/json/fields.h"

namespace vesper::ctl {

namespace {

constexpr std::chrono::milliseconds kEndpointTimeout{1000};

// Whether a reply of /status shows a member that may refuse requests although it knows a leader.
bool is_impaired(const std::string& status) {
  rapidjson::Document document;
  document.Parse<rapidjson::kParseIterativeFlag>(status.c_str());
  const net::JsonFields json(document);
  return json["disk_full"].IsTrue() || json["current"].IsFalse() ||
         !json.text("lost_files").empty() || !json.text("ailment").empty();
}

const char* scheme_by_files() {
  return Api::has_tls_files() ? "https" : "http";
}

Result<Endpoints> endpoints_in(const std::string& variable) {
  Endpoints endpoints{.variable = variable};
  const char* const value = std::getenv(variable.c_str());
  for (std::string_view rest = value == nullptr ? "" : value; !rest.empty();) {
    const std::string_view typed = rest.substr(0, rest.find_first_of(", \t\n"));
    rest.remove_prefix(std::min(typed.size() + 1, rest.size()));
    const std::string address = net::tidy_address(typed);
    if (address.empty()) continue;
    const auto parsed = net::parse_address(app::with_scheme(address, scheme_by_files()));
    if (!parsed.ok())
      return Error{ErrorCode::kInvalid,
                   variable + ": " + app::escape_typed(parsed.error().message)};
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
  if (!app::is_host_and_port(word) || !listed.ok() ||
      std::ranges::count(listed.value().addresses, full_address(word)) > 0)
    return {};
  return invalid("'" + word + "' could be a key or an address, and is not in " +
                 listed.value().variable + ". For an address, write " + full_address(word) +
                 ". For a key, check the number of arguments");
}

Result<Endpoints> read_endpoints() {
  for (const char* const variable : {"VESPER_ENDPOINTS", "ETCDCTL_ENDPOINTS"}) {
    Result<Endpoints> found = endpoints_in(variable);
    if (!found.ok() || !found.value().addresses.empty()) return found;
  }
  return Error{ErrorCode::kInvalid,
               "ADDRESS is missing: give it as http://host:port, or set VESPER_ENDPOINTS"};
}

std::optional<std::string> find_endpoint(const std::vector<std::string>& addresses) {
  if (addresses.size() == 1) return addresses.front();
  Api api(kEndpointTimeout);
  std::string answering;
  std::string with_leader;
  for (const std::string& address : addresses) {
    const Reply reply = api.send(address, "GET", "/status", "");
    const bool has_leader = !text_of(reply.body, "leader").empty();
    if (has_leader && !is_impaired(reply.body)) return address;
    if (has_leader && with_leader.empty()) with_leader = address;
    if (answering.empty() && reply.delivery == Delivery::kAnswered) answering = address;
  }
  if (!with_leader.empty()) return with_leader;
  if (!answering.empty()) return answering;
  return std::nullopt;
}

std::string one_of_list(const std::string& word) {
  std::vector<std::string> addresses;
  for (const std::string& each : split_exactly(word)) {
    const std::string typed = net::tidy_address(each);
    const auto parsed = net::parse_address(full_address(typed));
    if (!parsed.ok() || typed.find(':') == std::string::npos) return word;
    addresses.push_back(parsed.value().line);
  }
  return addresses.size() == 1 ? word : find_endpoint(addresses).value_or(addresses.front());
}

std::string choose_endpoint(const Endpoints& endpoints) {
  if (std::optional<std::string> found = find_endpoint(endpoints.addresses)) return *found;
  const std::string& first = endpoints.addresses.front();
  fail("no member in " + endpoints.variable + " answers; retrying " + first);
  return first;
}

}  // namespace vesper::ctl
