#include "apps/vesperctl/client/endpoints.h"

#include <algorithm>
#include <cstdlib>

#include "apps/spelling.h"
#include "apps/typed_address.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "net/address/ip_list.h"

namespace vesper::ctl {

namespace {

constexpr std::chrono::milliseconds kEndpointTimeout{1000};

Result<Endpoints> endpoints_in(const std::string& variable) {
  Endpoints endpoints{.variable = variable};
  const char* const value = std::getenv(variable.c_str());
  for (std::string_view rest = value == nullptr ? "" : value; !rest.empty();) {
    const std::string_view typed = rest.substr(0, rest.find_first_of(", \t\n"));
    rest.remove_prefix(std::min(typed.size() + 1, rest.size()));
    const std::string address = net::tidy_address(typed);
    if (address.empty()) continue;
    const auto parsed = net::parse_address(full_address(address));
    if (!parsed.ok())
      return Error{ErrorCode::kInvalid,
                   variable + ": " + app::escape_typed(parsed.error().message)};
    endpoints.addresses.push_back(parsed.value().line);
  }
  return endpoints;
}

}  // namespace

std::string full_address(const std::string& typed) {
  return app::with_scheme(typed, Api::has_tls_files() ? "https" : "http");
}

Result<Endpoints> read_endpoints() {
  for (const char* const variable : {"VESPER_ENDPOINTS", "ETCDCTL_ENDPOINTS"}) {
    Result<Endpoints> found = endpoints_in(variable);
    if (!found.ok() || !found.value().addresses.empty()) return found;
  }
  return Error{ErrorCode::kInvalid,
               "ADDRESS is missing: give it as http://host:port, or set VESPER_ENDPOINTS"};
}

std::string choose_endpoint(const Endpoints& endpoints) {
  const std::string& first = endpoints.addresses.front();
  if (endpoints.addresses.size() == 1) return first;
  Api api(kEndpointTimeout);
  std::string answering;
  for (const std::string& address : endpoints.addresses) {
    const Reply reply = api.send(address, "GET", "/status", "");
    if (!text_of(reply.body, "leader").empty()) return address;
    if (answering.empty() && reply.delivery == Delivery::kAnswered) answering = address;
  }
  if (!answering.empty()) return answering;
  fail("no member in " + endpoints.variable + " answers; retrying " + first);
  return first;
}

}  // namespace vesper::ctl
