// The numbers that clients get for their sessions.
#include <doctest/doctest.h>

#include <set>

#include "net/api/rest/client_numbers.h"

namespace vesper::net_test::client_numbers_test {

namespace {

namespace api = net::api;

TEST_SUITE_BEGIN("client_numbers");

TEST_CASE("a client's number leads to its session, and nobody can guess it") {
  const auto secret = [](const char* text) { return net::Secret::parse(text).value(); };
  const api::ClientNumbers ours(secret("the-secret-of-this-cluster,-in-one-line"));
  const api::ClientNumbers others(secret("the-secret-of-another-cluster,-in-one-line"));
  const api::ClientNumbers next(
      secret("a-new-secret,-which-comes-into-use-next\n"
             "the-secret-of-this-cluster,-in-one-line"));
  std::set<std::uint64_t> issued;
  constexpr std::uint64_t kSessions = 2000;
  for (std::uint64_t index = 1; index <= kSessions; ++index) {
    const SessionId session(index);
    const std::uint64_t client = ours.client_of(session);
    REQUIRE(client >= 1);
    REQUIRE(client <= api::ClientNumbers::kMost);
    REQUIRE(ours.session_of(client) == session);
    REQUIRE(next.session_of(client) == session);
    REQUIRE(next.session_of(next.client_of(session)) == session);
    REQUIRE(others.session_of(client).value() > 1'000'000);
    // A neighbour's number is far away.
    REQUIRE(ours.session_of(client % api::ClientNumbers::kMost + 1).value() > 1'000'000);
    issued.insert(client);
  }
  CHECK(issued.size() == kSessions);
  CHECK(*issued.begin() > kSessions);
  CHECK(ours.session_of(ours.client_of(SessionId(0))) == SessionId(api::ClientNumbers::kMost));
  CHECK(ours.session_of(UINT64_MAX) == SessionId(UINT64_MAX));
}

TEST_SUITE_END();

}  // namespace

}  // namespace vesper::net_test::client_numbers_test
