// Tests the order in which the planner tries pairs of a site (a location in the user's program) and
// a fault, and how it counts the pairs. sim/planner/planner.h defines the terms.
#include "sim/planner/planner.h"

#include <doctest/doctest.h>

namespace vesper::sim::planner_test {
namespace {

constexpr Planner::Group kQuick{.id = 1, .rank = 0, .cost = 2};
constexpr Planner::Group kSlow{.id = 2, .rank = 1, .cost = 10};

void offer(Planner& planner, const Planner::Group& group, std::uint64_t site, std::size_t place) {
  planner.offer(0, group, site, place, [&] { return "site " + std::to_string(site); });
}

std::vector<std::size_t> all_places(Planner& planner) {
  std::vector<std::size_t> places;
  for (auto picks = planner.next(0); !picks.empty(); picks = planner.next(0))
    places.push_back(picks.front().place);
  return places;
}

TEST_CASE("different faults go first, then different sites, and a slow fault repeats last") {
  Planner planner({});
  offer(planner, kQuick, 1, 10);
  offer(planner, kQuick, 1, 11);
  offer(planner, kQuick, 2, 20);
  offer(planner, kSlow, 1, 30);
  offer(planner, kSlow, 2, 40);

  CHECK(all_places(planner) == std::vector<std::size_t>{10, 30, 20, 11, 40});
  CHECK(planner.coverage().is_exhausted);

  planner.begin_again();
  CHECK(all_places(planner).size() == 5);
}

TEST_CASE("a pair keeps a few places, and gets its attempts even with one") {
  Planner planner({.places = 2, .attempts = 3, .recovery_attempts = 1});
  for (std::size_t place = 0; place < 5; ++place) offer(planner, kQuick, 1, place);
  offer(planner, {.id = 3, .rank = 99, .is_recovery = true}, 1, 7);

  CHECK(all_places(planner) == std::vector<std::size_t>{0, 1, 0, 7});
}

TEST_CASE("one run may take several pairs of one group") {
  Planner planner({});
  for (std::uint64_t site = 0; site < 3; ++site) offer(planner, kQuick, site, site);
  offer(planner, kSlow, 0, 9);

  CHECK(planner.next(0, [](const Planner::Pick& pick) { return pick.place != 1; }).size() == 2);
  CHECK(all_places(planner) == std::vector<std::size_t>{9, 1});
}

TEST_CASE("each part has its own order of faults, and its own coverage") {
  Planner planner({});
  for (const Planner::Part part : {0U, 1U}) {
    planner.name_part(part, "part " + std::to_string(part));
    planner.offer(part, kQuick, 1, 10 + part, [] { return "quick"; });
    planner.offer(part, kSlow, 1, 20 + part, [] { return "slow"; });
  }
  CHECK(all_places(planner) == std::vector<std::size_t>{10, 20});
  const Planner::Pick first = planner.next(1).front();
  CHECK(first.place == 11);
  planner.confirm(first.pair);
  CHECK(planner.coverage().text("").find("\n  0 of 2 in part 0\n  1 of 2 in part 1\n") !=
        std::string::npos);
}

TEST_CASE("a pair counts as tried only when its fault has struck") {
  Planner planner({});
  offer(planner, kQuick, 1, 0);
  offer(planner, {.id = 3, .rank = 5, .is_recovery = true}, 2, 0);
  planner.confirm(planner.next(0).front().pair);
  planner.next(0);

  CHECK(planner.coverage().text("") ==
        "tried: 1 of 2 pairs of a call and a fault, and 1 are left; 1 of the pairs are in recovery "
        "code\nnot tried: site 2. Their calls did not come again, or the fault had no effect "
        "there\n");
}

}  // namespace
}  // namespace vesper::sim::planner_test
