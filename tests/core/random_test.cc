#include "core/base/random.h"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <vector>

#include "tests/core/properties.h"

namespace vesper::random_test {
namespace {

constexpr DrawKey kKey{Purpose::kTest, 3, 4};

RandomStream stream(std::uint64_t seed, DrawKey key = kKey) {
  return {Random(seed), key};
}

// Stored failing seeds are valid only as long as these values stay the same. If you change the
// generator or a distribution on purpose, update the values and delete the stored seeds.
TEST_CASE("draws are pinned: the same on every machine and in every version") {
  CHECK(Random(0).draw({Purpose::kElectionTimeout}, 0) == 0xd73062926b3517a2ULL);
  CHECK(Random(1).draw({Purpose::kElectionTimeout, 2}, 3) == 0xcaf8f4cb92c7fa2fULL);
  CHECK(Random(0xfeedface).draw({Purpose::kLinkDelay, 1, 4}, 1'000'000) == 0x9a81f82418a31a0eULL);

  RandomStream numbers = stream(7);
  CHECK(numbers.below(1'000'000) == 44302);
  CHECK(numbers.between(10, 20) == 14);
  CHECK(numbers.between(Duration::milliseconds(500), Duration::milliseconds(1000)) ==
        Duration::nanoseconds(931910363));
}

TEST_CASE("a draw depends on the seed and on every part of its key, and on nothing else") {
  const std::uint64_t draw = Random(1).draw({Purpose::kTest, 2, 3}, 4);

  CHECK(draw == Random(1).draw({Purpose::kTest, 2, 3}, 4));
  CHECK(draw != Random(2).draw({Purpose::kTest, 2, 3}, 4));
  CHECK(draw != Random(1).draw({Purpose::kHunt, 2, 3}, 4));
  CHECK(draw != Random(1).draw({Purpose::kTest, 3, 2}, 4));
  CHECK(draw != Random(1).draw({Purpose::kTest, 2, 4}, 4));
  CHECK(draw != Random(1).draw({Purpose::kTest, 2, 3}, 5));
}

TEST_CASE("a stream returns the draws of its key in order") {
  RandomStream in_turn = stream(9);

  for (std::uint64_t i = 0; i < 20; ++i) CHECK(in_turn.next() == Random(9).draw(kKey, i));
}

TEST_CASE("below is uniform over its range") {
  constexpr std::uint64_t kBuckets = 10;
  constexpr int kDraws = 100'000;
  std::array<int, kBuckets> seen{};
  RandomStream numbers = stream(1);

  for (int i = 0; i < kDraws; ++i) ++seen[numbers.below(kBuckets)];

  for (const int count : seen) {  // six standard deviations
    CHECK(count > 10'000 - 570);
    CHECK(count < 10'000 + 570);
  }
}

TEST_CASE("between reaches both ends of its range, and nothing beyond") {
  CHECK(testing::holds("low <= between(low, high) <= high", [] {
    const auto seed = *rc::gen::arbitrary<std::uint64_t>();
    const auto a = *rc::gen::arbitrary<std::uint64_t>();
    const auto b = *rc::gen::arbitrary<std::uint64_t>();
    RandomStream numbers = stream(seed);
    const std::uint64_t drawn = numbers.between(std::min(a, b), std::max(a, b));
    RC_ASSERT(drawn >= std::min(a, b));
    RC_ASSERT(drawn <= std::max(a, b));
  }));

  std::array<bool, 3> seen{};
  RandomStream numbers = stream(2);
  for (int i = 0; i < 100; ++i) seen[numbers.between(5, 7) - 5] = true;
  CHECK(seen == std::array{true, true, true});
  CHECK(numbers.between(8, 8) == 8);
  const auto largest = static_cast<std::uint64_t>(-1);
  CHECK(numbers.between(0, largest) != numbers.between(0, largest));
}

TEST_CASE("chance_ppm is true as often as it says") {
  RandomStream numbers = stream(3);
  int often = 0;
  int never = 0;
  int always = 0;

  for (int i = 0; i < 100'000; ++i) {
    often += numbers.chance_ppm(250'000) ? 1 : 0;
    never += numbers.chance_ppm(0) ? 1 : 0;
    always += numbers.chance_ppm(1'000'000) ? 1 : 0;
  }

  CHECK(often > 25'000 - 830);  // six standard deviations
  CHECK(often < 25'000 + 830);
  CHECK(never == 0);
  CHECK(always == 100'000);
}

}  // namespace
}  // namespace vesper::random_test
