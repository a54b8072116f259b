// The table of all HTTP paths of a member. Each row says who handles its path, on which listeners,
// with which methods, and whether a browser or a stranger may call it. A row must state all of
// these, so that no path is open by default. net/INTERNALS.md says how to add a route.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <variant>

#include "net/http/audience.h"
#include "net/http/message.h"

namespace vesper::net::api {

// The routes that api::begin() turns into a request to the node.
enum class NodeRoute : std::uint8_t {
  kRequest,
  kSession,
  kMembers,
  kSnapshot,
  kMoveLeader,
  kRaiseVersion,
  kInit,
  kHealth,
};
// The routes of etcd that ClientApi::serve() handles itself.
enum class EtcdRoute : std::uint8_t { kMethod, kVersion };
// The routes of the REST API that any member serves, with the same calls as etcd's routes.
enum class RestRoute : std::uint8_t { kKeys, kTransaction, kWatch, kOpenApi };
// The routes that Router handles. They need a real process, so a simulated member lacks them.
enum class ProcessRoute : std::uint8_t {
  kPage,
  kStatus,
  kCluster,
  kTop,
  kMemberTop,
  kBackupSchedule,
  kMetrics,
  kDebugVars,
  kPeer,
  kReplace,
};
struct NotFound {};
using RouteHandler = std::variant<NotFound, NodeRoute, EtcdRoute, RestRoute, ProcessRoute>;

// The listeners that serve a route, if a member has one for each audience. A listener for
// Audience::kAll serves every route.
enum class ServedTo : std::uint8_t {
  kClients,
  kPeers,
  kClientsAndPeers,
  kClientsAndMonitors,
  kEveryone,
};

// The web pages that may call a route. Without TLS, the header Host must also name this node
// (own_names.h).
enum class Browser : std::uint8_t {
  // Only the node's own pages. The operator's routes need this, because they take the user from the
  // client certificate, and a browser sends that certificate on behalf of any page.
  kOwnPages,
  // Also the origins of --cors, as in etcd.
  kCors,
  // Like kCors, but refuses a page of another site that sends no header Origin. Such a page cannot
  // read the reply, but could learn about a key from the reply's timing.
  kCorsStrictly,
  // Like kCors, with any header Host, because a prober may use any name for this node.
  kCorsAndAnyHost,
};

// What a caller on another machine gets from a node in protected mode (protected_mode.h), unless
// the caller proves to be a member.
enum class Strangers : std::uint8_t {
  kKeptOut,
  kMayGet,
  kLetIn,  // the route is a probe, or checks its caller itself
};

// Whether OPTIONS gets 200. Proxies use that method to check that a server is up. The reply does
// not by itself grant a web page any cross-origin access.
enum class ProxyCheck : std::uint8_t { kRefused, kAnswered };

struct Route {
  struct Paths {
    std::string_view text;
    bool (*matches)(std::string_view text, std::string_view path);
  };

  constexpr Route(Paths its_paths, RouteHandler its_handler, std::string_view its_methods,
                  ServedTo its_listeners, Browser its_browser, Strangers its_strangers,
                  ProxyCheck its_proxy_check = ProxyCheck::kRefused)
      : paths(its_paths),
        handler(its_handler),
        methods(its_methods),
        served_to(its_listeners),
        browser(its_browser),
        strangers(its_strangers),
        proxy_check(its_proxy_check) {}

  bool is_served_to(Audience audience) const;
  bool allows_cors() const { return browser != Browser::kOwnPages; }
  // Returns the reply 405 if the route does not take this method.
  std::optional<HttpReply> refusal_of_method(std::string_view method) const;

  Paths paths;
  RouteHandler handler;
  std::string_view methods;  // as in the header Allow: "GET, PUT"
  ServedTo served_to;
  Browser browser;
  Strangers strangers;
  ProxyCheck proxy_check;
};

std::span<const Route> all_routes();
// Returns the first row that matches. Every path has one; that of an unknown path has NotFound.
const Route& route_of(std::string_view path);

}  // namespace vesper::net::api
