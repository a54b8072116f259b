#include "net/api/route_table.h"

#include <algorithm>
#include <array>

#include "core/base/check.h"
#include "net/api/backup/backup_schedule.h"
#include "net/api/etcd/requests.h"
#include "net/api/members/replace_member.h"
#include "net/api/monitor/health.h"
#include "net/api/rest/key_requests.h"
#include "net/api/top/top.h"

namespace vesper::net::api {

namespace {

constexpr Route::Paths exactly(std::string_view whole) {
  return {whole, [](std::string_view text, std::string_view path) { return path == text; }};
}

constexpr Route::Paths starting_with(std::string_view start) {
  return {start,
          [](std::string_view text, std::string_view path) { return path.starts_with(text); }};
}

// The probe itself, and each of its single checks, such as /readyz/non_learner.
constexpr Route::Paths checks_of(std::string_view probe) {
  return {probe, [](std::string_view text, std::string_view path) {
            return path.starts_with(text) && CheckHealth::parse(path);
          }};
}

// etcd's JSON methods have their own table (etcd/requests.h).
constexpr Route::Paths kEtcdMethodPaths{"/v3/kv/range",
                                        [](std::string_view, std::string_view path) {
                                          return etcd::find_json_method(path) != nullptr;
                                        }};

constexpr auto make_route_table() {
  using enum ServedTo;
  using enum Browser;
  using enum Strangers;
  using enum ProxyCheck;
  // clang-format off
  return std::to_array<Route>({
    {exactly("/request"), NodeRoute::kRequest, "GET, PUT", kClients, kCorsStrictly, kKeptOut},
    {starting_with(kKeyPath), RestRoute::kKeys, "GET, HEAD, PUT, POST, DELETE", kClients,
     kCorsStrictly, kKeptOut},
    {exactly("/kv"), RestRoute::kKeys, "GET, HEAD, DELETE", kClients, kCorsStrictly, kKeptOut},
    {exactly("/txn"), RestRoute::kTransaction, "POST", kClients, kCorsStrictly, kKeptOut},
    {exactly("/watch"), RestRoute::kWatch, "GET", kClients, kCorsStrictly, kKeptOut},
    {exactly("/openapi.json"), RestRoute::kOpenApi, "GET, HEAD", kClients, kCors, kKeptOut},
    {exactly("/session"), NodeRoute::kSession, "POST", kClients, kCorsStrictly, kKeptOut},
    // A node that is about to join asks for the members.
    {exactly("/members"), NodeRoute::kMembers, "GET, POST", kClientsAndPeers, kOwnPages, kMayGet},
    {exactly("/snapshot"), NodeRoute::kSnapshot, "GET, POST", kClients, kOwnPages, kKeptOut},
    {exactly("/move-leader"), NodeRoute::kMoveLeader, "POST", kClientsAndPeers, kOwnPages,
     kKeptOut},
    {exactly("/raise-version"), NodeRoute::kRaiseVersion, "POST", kClientsAndPeers, kOwnPages,
     kKeptOut},
    {exactly("/init"), NodeRoute::kInit, "POST", kClients, kOwnPages, kKeptOut},

    {kEtcdMethodPaths, EtcdRoute::kMethod, "POST", kClients, kCors, kKeptOut, kAnswered},
    {exactly("/version"), EtcdRoute::kVersion, "GET", kEveryone, kCors, kLetIn, kAnswered},

    {exactly("/health"), NodeRoute::kHealth, "GET", kClientsAndMonitors, kCorsAndAnyHost, kLetIn,
     kAnswered},
    {checks_of("/livez"), NodeRoute::kHealth, "GET", kClientsAndMonitors, kCorsAndAnyHost, kLetIn,
     kAnswered},
    {checks_of("/readyz"), NodeRoute::kHealth, "GET", kClientsAndMonitors, kCorsAndAnyHost,
     kLetIn, kAnswered},
    {exactly("/metrics"), ProcessRoute::kMetrics, "GET, HEAD", kClientsAndMonitors, kCors,
     kKeptOut, kAnswered},

    {exactly("/"), ProcessRoute::kPage, "GET", kClients, kOwnPages, kKeptOut, kAnswered},
    {exactly("/status"), ProcessRoute::kStatus, "GET", kClientsAndPeers, kOwnPages, kKeptOut},
    {exactly("/cluster"), ProcessRoute::kCluster, "GET", kClients, kOwnPages, kKeptOut},
    {exactly("/top"), ProcessRoute::kTop, "GET", kClients, kOwnPages, kKeptOut},
    {exactly("/debug/vars"), ProcessRoute::kDebugVars, "GET", kClients, kOwnPages, kKeptOut},
    {exactly(BackupSchedule::kPath), ProcessRoute::kBackupSchedule, "GET, POST", kClients,
     kOwnPages, kKeptOut},

    {exactly("/peer"), ProcessRoute::kPeer, "GET", kPeers, kOwnPages, kLetIn},
    {exactly(ReplaceMember::kPath), ProcessRoute::kReplace, "POST", kPeers, kOwnPages, kLetIn},
    {exactly(top::kMemberPath), ProcessRoute::kMemberTop, "GET", kPeers, kOwnPages, kLetIn},

    // A caller that mistypes a check or a method of etcd gets "no such path", and may read that.
    {starting_with("/livez/"), NotFound(), "", kClientsAndMonitors, kCorsAndAnyHost, kLetIn},
    {starting_with("/readyz/"), NotFound(), "", kClientsAndMonitors, kCorsAndAnyHost, kLetIn},
    {starting_with("/v3"), NotFound(), "", kClients, kCors, kKeptOut},
    {exactly("*"), NotFound(), "", kClients, kOwnPages, kKeptOut, kAnswered},
    {starting_with(""), NotFound(), "", kClients, kOwnPages, kKeptOut},
  });
  // clang-format on
}

constexpr auto kRouteTable = make_route_table();

}  // namespace

bool Route::is_served_to(Audience audience) const {
  switch (served_to) {
    case ServedTo::kClients:
      return has_clients(audience);
    case ServedTo::kPeers:
      return has_peers(audience);
    case ServedTo::kClientsAndPeers:
      return has_clients(audience) || has_peers(audience);
    case ServedTo::kClientsAndMonitors:
      return has_clients(audience) || audience == Audience::kMonitors;
    case ServedTo::kEveryone:
      return true;
  }
  VESPER_UNREACHABLE();
}

std::optional<HttpReply> Route::refusal_of_method(std::string_view method) const {
  for (std::size_t at = 0; at < methods.size();) {
    const std::size_t end = std::min(methods.find(", ", at), methods.size());
    if (methods.substr(at, end - at) == method) return std::nullopt;
    at = end + 2;
  }
  std::string why = "the method " + std::string(method) + " is not allowed for this path";
  if (paths.text == "/request") why += ": to delete, list or compare and set, use /kv";
  HttpReply reply = error_reply(405, why);
  reply.headers.emplace_back("Allow", methods);
  return reply;
}

std::span<const Route> all_routes() {
  return kRouteTable;
}

const Route& route_of(std::string_view path) {
  for (const Route& route : kRouteTable) {
    if (route.paths.matches(route.paths.text, path)) return route;
  }
  VESPER_UNREACHABLE();
}

}  // namespace vesper::net::api
