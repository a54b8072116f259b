// The checkers of leases and of load, fed with what a sound cluster does and with what it must not.
#include <doctest/doctest.h>

#include "sim/check/clients/leases.h"
#include "sim/check/liveness/load.h"
#include "sim/world/world.h"
#include "tests/sim/fed_checker.h"

namespace vesper::sim::check_leases_test {
namespace {

using testing::invariant;

constexpr kv::LeaseId kLease = 7;

Instant at(std::int64_t ms) {
  return Instant() + Duration::milliseconds(ms);
}

// Entry 1 has granted kLease for 10 s, at time 0.
struct Granted {
  Granted() { leases.on_done(at(0), {}, {Term(1), Index(1)}, {kv::Grant{kLease, 10}}, true); }
  void renew(Instant when, node::LeaseTime answer) {
    leases.on_taken(when, RequestId(1), {kLease}, Index(1));
    leases.on_answer(when, {}, RequestId(1), answer);
  }

  Violations violations;
  LeaseChecker leases{Drift(), violations};
};

// A cluster with a leader. Its checker hears only what the test tells it.
struct Settled {
  Settled() {
    world.start();
    run(Duration::seconds(3));
    run(Duration::seconds(3));
    REQUIRE(load.is_in_force(world.now()));
  }
  void run(Duration span) {
    world.run_until(world.now() + span);
    load.observe(world, {});
  }
  std::string broken() const { return load.violation() ? load.violation()->invariant : "none"; }

  World world{{.nodes = 3, .preformed = true}, {}};
  LoadChecker load{world.config()};
};

TEST_CASE("a lease lasts for its TTL after its last renewal, unless its client revokes it") {
  struct {
    std::int64_t ends_at;
    bool is_of_client;
    const char* expected;
  } const rows[] = {{15'000, false, "none"}, {14'900, false, "lease-time"}, {6000, true, "none"}};
  for (const auto& row : rows) {
    CAPTURE(row.ends_at);
    Granted fed;
    fed.renew(at(5000), {.granted = 10, .left = 10});
    fed.leases.on_done(at(row.ends_at), {}, {Term(1), Index(2)}, {kv::Revoke{kLease}},
                       row.is_of_client);
    CHECK(invariant(fed.violations) == row.expected);
  }
}

TEST_CASE("a renewal of a living lease is answered with its whole TTL") {
  struct {
    node::LeaseTime answer;
    const char* expected;
  } const rows[] = {{{10, 10}, "none"},
                    {{10, 9}, "lease-answer"},
                    {{20, 20}, "lease-answer"},
                    {{0, 0}, "lease-answer"}};
  for (const auto& row : rows) {
    CAPTURE(row.answer.left);
    Granted fed;
    fed.renew(at(5000), row.answer);
    CHECK(invariant(fed.violations) == row.expected);
  }
}

TEST_CASE("in a calm cluster, a lease outlives its TTL by a quarter and 4 s at most") {
  struct {
    std::int64_t calm_since;
    std::int64_t now;
    const char* expected;
  } const rows[] = {{0, 16'500, "none"}, {0, 16'501, "lease-late"}, {1000, 16'501, "none"}};
  for (const auto& row : rows) {
    CAPTURE(row.now);
    const auto late = Granted().leases.late(at(row.calm_since), at(row.now));
    CHECK((late ? late->invariant : "none") == row.expected);
  }
}

TEST_CASE("under load, one renewal is answered within each TTL") {
  for (const bool are_answered : {true, false}) {
    Settled cluster;
    const NodeId leader = cluster.world.leader().value();
    for (std::uint64_t id = 1; id <= 4; ++id) {
      cluster.run(Duration::seconds(4));
      const Instant now = cluster.world.now();
      cluster.load.on_submitted(now, leader, RequestId(id), node::KeepAlive{kLease}, {});
      if (id == 1 || are_answered)
        cluster.load.on_request_answered(now, leader, RequestId(id), node::LeaseTime{10, 10});
    }
    CHECK(cluster.broken() == (are_answered ? "none" : "load-lease"));
  }
}

}  // namespace
}  // namespace vesper::sim::check_leases_test
