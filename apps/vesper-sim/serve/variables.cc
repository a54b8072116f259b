#include "apps/vesper-sim/serve/variables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <string_view>
#include <vector>

namespace vesper::app {

namespace {

// Client libraries and programs choose their own names, such as ETCD_URL or ETCD_PASSWORD, and the
// tools gain variables with each release. So every name with one of these prefixes is removed,
// unless it is known to name neither a cluster nor credentials.
constexpr std::string_view kRemovedPrefixes[] = {"ETCD_",    "ETCD3_",  "ETCDCTL_",
                                                 "ETCDUTL_", "VESPER_", "VESPERCTL_"};
constexpr std::string_view kHarmlessVariables[] = {"ETCD_CLIENT_DEBUG",
                                                   "ETCD_UNSUPPORTED_ARCH",
                                                   "ETCD_VERSION",
                                                   "ETCDCTL_API",
                                                   "ETCDCTL_COMMAND_TIMEOUT",
                                                   "ETCDCTL_DEBUG",
                                                   "ETCDCTL_DIAL_TIMEOUT",
                                                   "ETCDCTL_HEX",
                                                   "ETCDCTL_WRITE_OUT",
                                                   "ETCDCTL_KEEPALIVE_TIME",
                                                   "ETCDCTL_KEEPALIVE_TIMEOUT",
                                                   "VESPER_CPU_SECONDS",
                                                   "VESPER_IO_THREADS",
                                                   "VESPER_MAX_TIME",
                                                   "VESPER_REPLAY",
                                                   "VESPER_SIM"};
// Each of these gets the URLs of all members.
constexpr const char* kEndpointVariables[] = {"ETCD_ENDPOINTS", "ETCDCTL_ENDPOINTS",
                                              "VESPER_ENDPOINTS"};

std::string inherited_value(const char* name, const std::string& otherwise = {}) {
  const char* const value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : otherwise;
}

std::set<std::string> inherited_cluster_variables() {
  std::set<std::string> names;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view entry = *each;
    const std::string_view name = entry.substr(0, entry.find('='));
    const auto begins_name = [&](std::string_view prefix) { return name.starts_with(prefix); };
    if (std::ranges::any_of(kRemovedPrefixes, begins_name) &&
        !std::ranges::contains(kHarmlessVariables, name))
      names.emplace(name);
  }
  return names;
}

// A proxy would deliver a request for 127.0.0.1 to the proxy's own machine. The variables that name
// the proxy stay, because the command may have to download its dependencies.
void exempt_loopback_from_proxies(Program::Variables& variables) {
  const auto exempt = [&](const char* name, const std::string& hosts) {
    // Clients understand "*" only as the whole value.
    variables[name] =
        hosts == "*" ? hosts : hosts + (hosts.empty() ? "" : ",") + "127.0.0.1,localhost";
  };
  // Clients differ in which spelling they prefer, and fall back on the other one.
  exempt("no_proxy", inherited_value("no_proxy", inherited_value("NO_PROXY")));
  exempt("NO_PROXY", inherited_value("NO_PROXY", inherited_value("no_proxy")));
  // gRPC's C core ignores no_proxy if this variable exists.
  if (const char* const hosts = std::getenv("no_grpc_proxy")) exempt("no_grpc_proxy", hosts);
}

// The variables that the command gets, each in the form of --env. A later one wins.
std::vector<std::string> assignments_for(const ServeCommand& command, const std::string& control,
                                         std::uint64_t seed) {
  std::vector<std::string> all{"ETCD_HOST={host}", "ETCD_PORT={port}", "VESPER_CONTROL=" + control,
                               fmt::format("VESPER_SEED={}", seed)};
  for (const char* const name : kEndpointVariables) all.emplace_back(name);
  // By default, gRPC for Python polls a pending connection only every 5 s, so it reconnects slowly.
  const std::string poll = "GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS";
  if (std::getenv(poll.c_str()) == nullptr) all.push_back(poll + "=100");
  all.insert(all.end(), command.variables.begin(), command.variables.end());
  return all;
}

}  // namespace

Program::Variables variables_of(const ServeCommand& command, const news::Ready& ready,
                                std::uint64_t seed, const std::string& stand_in_folder) {
  const std::string& url = ready.urls.front();
  const std::map<std::string, std::string> parts{
      {"{endpoints}", fmt::to_string(fmt::join(ready.urls, ","))},
      {"{url}", url},
      {"{host}", "127.0.0.1"},
      {"{port}", url.substr(url.rfind(':') + 1)}};
  Program::Variables variables;
  for (const std::string& name : inherited_cluster_variables()) variables[name].reset();
  exempt_loopback_from_proxies(variables);
  for (const std::string& each : assignments_for(command, ready.control, seed)) {
    const std::size_t sign = each.find('=');
    std::string value = sign == std::string::npos ? "{endpoints}" : each.substr(sign + 1);
    for (const auto& [name, part] : parts) {
      for (std::size_t at; (at = value.find(name)) != std::string::npos;)
        value.replace(at, name.size(), part);
    }
    variables[each.substr(0, sign)] = value;
  }
  for (const std::string& name : command.unset) variables[name].reset();
  if (stand_in_folder.empty()) return variables;
  variables["PATH"] =
      stand_in_folder + ':' + variables["PATH"].value_or(inherited_value("PATH", "/usr/bin:/bin"));
  // envtest does not search PATH.
  variables.try_emplace("TEST_ASSET_ETCD", stand_in_folder + "/etcd");
  return variables;
}

std::string note_on_removed_variables(const ServeCommand& command) {
  std::set<std::string> names = inherited_cluster_variables();
  for (const std::string& each : assignments_for(command, {}, 0))
    names.erase(each.substr(0, each.find('=')));
  for (const std::string& name : command.unset) names.erase(name);
  if (names.empty()) return {};
  return fmt::format(
      "note: the command does not inherit {}, which may lead to a real cluster. To set a variable, "
      "pass --env NAME=TEXT\n",
      fmt::join(names, ", "));
}

std::string lines_of_endpoints(const news::Ready& ready) {
  std::string lines;
  for (const char* const name : kEndpointVariables)
    lines += fmt::format("{}={}\n", name, fmt::join(ready.urls, ","));
  return lines;
}

}  // namespace vesper::app
