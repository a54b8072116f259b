// Tests the table of routes: who may call each path, and with which methods.
#include "net/api/route_table.h"

#include <doctest/doctest.h>

#include <set>
#include <string>

namespace vesper::net::api::route_table_test {

namespace {

using Texts = std::set<std::string_view>;

template <class Predicate>
Texts routes_where(Predicate holds) {
  Texts paths;
  for (const Route& route : all_routes()) {
    if (!std::holds_alternative<NotFound>(route.handler) && holds(route))
      paths.insert(route.paths.text);
  }
  return paths;
}

Texts served_to(Audience audience) {
  return routes_where([=](const Route& route) { return route.is_served_to(audience); });
}

Texts hidden_from(Audience audience) {
  return routes_where([=](const Route& route) { return !route.is_served_to(audience); });
}

}  // namespace

TEST_SUITE_BEGIN("route_table");

TEST_CASE("no row is hidden by an earlier one") {
  for (const Route& route : all_routes())
    CHECK_MESSAGE(&route_of(route.paths.text) == &route, std::string(route.paths.text));
}

TEST_CASE("each listener serves only the routes of its audience") {
  const Texts of_members{"/peer", "/peer/replace", "/top/member"};
  CHECK(hidden_from(Audience::kAll).empty());
  CHECK(hidden_from(Audience::kClients) == of_members);
  CHECK(hidden_from(Audience::kHttpClients) == of_members);
  CHECK(served_to(Audience::kPeers) == Texts{"/peer", "/peer/replace", "/top/member", "/members",
                                             "/move-leader", "/raise-version", "/status",
                                             "/version"});
  CHECK(served_to(Audience::kMonitors) ==
        Texts{"/health", "/livez", "/readyz", "/metrics", "/version"});
}

TEST_CASE("a page of another site may call only the REST API and the routes that etcd has") {
  CHECK(routes_where([](const Route& route) { return route.allows_cors(); }) ==
        Texts{"/v3/kv/range", "/health", "/livez", "/readyz", "/metrics", "/version", "/request",
              "/session", "/kv/", "/kv", "/txn", "/watch", "/openapi.json"});
  CHECK(routes_where([](const Route& route) {
          return route.browser == Browser::kCorsAndAnyHost;
        }) == Texts{"/health", "/livez", "/readyz"});
  CHECK(route_of("/request").browser == Browser::kCorsStrictly);
}

TEST_CASE("a path that only resembles a route is not found") {
  CHECK(&route_of("/readyz/non_learner") == &route_of("/readyz"));
  CHECK(&route_of("/v3beta/kv/put") == &route_of("/v3/kv/range"));
  for (const char* const path : {"", "/requests", "/peer/", "/health/", "/livezz", "/livez/",
                                 "/livez/non_learner", "/v3", "/v3/kv/none"}) {
    CAPTURE(path);
    CHECK(std::holds_alternative<NotFound>(route_of(path).handler));
    CHECK_FALSE(route_of(path).is_served_to(Audience::kPeers));
  }
}

TEST_CASE("a method that the row does not list gets 405 with the list") {
  const Route& route = route_of("/request");
  CHECK_FALSE(route.refusal_of_method("GET"));
  CHECK_FALSE(route.refusal_of_method("PUT"));
  for (const char* const method : {"POST", "get", "GE", "UT", "", "GET, PUT"}) {
    CAPTURE(method);
    const HttpReply reply = route.refusal_of_method(method).value();
    CHECK(reply.status == 405);
    CHECK(reply.headers.back() == std::pair<std::string, std::string>("Allow", "GET, PUT"));
  }
}

TEST_CASE(
    "a row does not compile without its listeners, and its access for browsers and strangers") {
  using Paths = Route::Paths;
  static_assert(
      std::is_constructible_v<Route, Paths, NodeRoute, const char*, ServedTo, Browser, Strangers>);
  static_assert(!std::is_constructible_v<Route, Paths, NodeRoute, const char*, ServedTo, Browser>);
  static_assert(!std::is_constructible_v<Route, Paths, NodeRoute, const char*, ServedTo>);
  static_assert(!std::is_constructible_v<Route, Paths, NodeRoute, const char*, Browser>);
}

TEST_SUITE_END();

}  // namespace vesper::net::api::route_table_test
