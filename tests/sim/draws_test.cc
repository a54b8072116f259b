#include "sim/world/draws.h"

#include <doctest/doctest.h>

#include "sim/world/log2.h"

namespace vesper::sim::draws_test {
namespace {

RandomStream stream(std::uint64_t seed) {
  return {Random(seed), {Purpose::kTest, 3, 4}};
}

// If these values change, stored seeds no longer reproduce their failures.
TEST_CASE("exponential draws are the same on every machine and in every version") {
  RandomStream numbers = stream(7);

  CHECK(exponential(numbers, Duration::milliseconds(1)) == Duration::nanoseconds(3116719));
  CHECK(exponential(numbers, Duration::milliseconds(1)) == Duration::nanoseconds(832776));
}

TEST_CASE("exponential draws have the right mean, median and tail") {
  constexpr std::int64_t kDraws = 200'000;
  const Duration mean = Duration::milliseconds(10);
  RandomStream numbers = stream(4);
  std::int64_t sum = 0;
  int below_median = 0;
  int over_three_means = 0;

  for (std::int64_t i = 0; i < kDraws; ++i) {
    const Duration drawn = exponential(numbers, mean);
    REQUIRE(drawn >= Duration());
    REQUIRE(drawn <= mean * 40);
    sum += drawn.nanoseconds();
    below_median += drawn < Duration::nanoseconds(6'931'472) ? 1 : 0;  // mean * ln 2
    over_three_means += drawn > mean * 3 ? 1 : 0;                      // e^-3 = 4.979 %
  }

  CHECK(sum / kDraws > 9'860'000);  // six standard deviations
  CHECK(sum / kDraws < 10'140'000);
  CHECK(below_median > 100'000 - 1'350);
  CHECK(below_median < 100'000 + 1'350);
  CHECK(over_three_means > 9'957 - 590);
  CHECK(over_three_means < 9'957 + 590);
}

// The definition of minus_log2.
std::uint64_t minus_log2_by_squaring(std::uint64_t u) {
  const int zeros = __builtin_clzll(u);
  return ((static_cast<std::uint64_t>(zeros) + 1) << 32) - log2_by_squaring(u << zeros, 32);
}

TEST_CASE("the fast logarithm equals the slow one in every bit") {
  RandomStream numbers = stream(6);
  int differences = 0;
  const auto compare = [&](std::uint64_t u) {
    if (u > 0 && minus_log2(u) != minus_log2_by_squaring(u)) ++differences;
  };

  for (std::uint64_t i = 0; i < 2'000'000; ++i) {
    const std::uint64_t u = numbers.next();
    compare(i % 4 == 0 ? u >> (i % 63) : u);
  }
  // At the borders of the table's parts, and where the result is close to a whole number.
  for (std::uint64_t part = 0; part < 128; ++part) {
    const std::uint64_t begin = (std::uint64_t{1} << 63) + (part << 56);
    for (std::uint64_t near = 0; near < 1'000; ++near) {
      compare(begin + near);
      compare(begin - near);
    }
  }
  for (int bit = 0; bit < 64; ++bit) {
    compare((std::uint64_t{1} << bit) - 1);
    compare(std::uint64_t{1} << bit);
    compare((std::uint64_t{1} << bit) + 1);
  }

  CHECK(differences == 0);
}

TEST_CASE("exponential of a zero mean is zero") {
  RandomStream numbers = stream(5);

  for (int i = 0; i < 10; ++i) CHECK(exponential(numbers, Duration()) == Duration());
}

}  // namespace
}  // namespace vesper::sim::draws_test
