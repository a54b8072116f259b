// Which address a leader records for itself when the ip lists differ.
#include "core/node/members/own_line.h"

#include <doctest/doctest.h>

namespace vesper::node::own_line_test {
namespace {

constexpr NodeId kFirst(1);
constexpr NodeId kSecond(2);

// The address, or the reason for the refusal.
std::string recorded(const std::string& line, const Dials& dials,
                     const std::vector<NodeId>& leaving = {}) {
  const auto members =
      raft::Configuration::of_founders({Incarnation(1), Incarnation(2), Incarnation(3)});
  const auto address = address_to_record(line, dials, members, leaving);
  return address.ok() ? address.value() : address.error().message;
}

TEST_CASE("a leader records the address that its peers dial, whatever its own line says") {
  for (const char* line : {"http://a:1", "http://0.0.0.0:1", "http://localhost:1", "http://a:2"})
    CHECK(recorded(line, {{kFirst, "http://a:1"}, {kSecond, "http://a:1"}}) == "http://a:1");
}

TEST_CASE("a leader records no address while the members that stay dial different ones") {
  const Dials dials{{kFirst, "http://a:1"}, {kSecond, "http://b:1"}};
  CHECK(recorded("http://c:1", dials).starts_with("the ip lists differ: n1 dials the leader at"));
  CHECK(recorded("http://c:1", dials, {kFirst}) == "http://b:1");
  CHECK(recorded("http://a:1", {{kSecond, "http://b:1"}}, {kSecond}) == "http://b:1");
  CHECK(recorded("http://a:1", {{NodeId(7), "http://b:1"}}) == "http://a:1");
}

TEST_CASE("a leader keeps an own line that a member dials, unless that line is a local alias") {
  const Dials dials{{kFirst, "http://a:1"}, {kSecond, "http://relay:1"}};
  CHECK(recorded("http://a:1", dials) == "http://a:1");
  CHECK(recorded("http://a:1", dials, {kFirst}) == "http://a:1");
  const Dials local{{kFirst, "http://localhost:1"}, {kSecond, "http://a:1"}};
  CHECK(recorded("http://localhost:1", local).starts_with("the ip lists differ"));
}

TEST_CASE("a leader that nobody has dialled records its own line, unless that is a wildcard") {
  CHECK(recorded("http://localhost:1", {}) == "http://localhost:1");
  CHECK(recorded("http://0.0.0.0:1", {}).ends_with("--bind 0.0.0.0"));
  CHECK(recorded("https://[::]:1", {}).ends_with("--bind 0.0.0.0"));
}

TEST_CASE("a local address is a mistake only beside a better one") {
  CHECK(is_local_alias("http://LocalHost:1", "http://a:1"));
  CHECK(is_local_alias("http://127.0.1.1:1", "http://127.example.org:1"));
  CHECK(is_local_alias("http://0.0.0.0:1", "http://127.0.0.1:1"));
  CHECK_FALSE(is_local_alias("http://localhost:1", "http://[::1]:1"));
  CHECK_FALSE(is_local_alias("http://0.0.0.0:1", "http://0.0.0.0:1"));
  CHECK_FALSE(is_local_alias("http://a:1", "http://b:1"));
}

}  // namespace
}  // namespace vesper::node::own_line_test
