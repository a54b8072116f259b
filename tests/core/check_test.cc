// VESPER_CHECK: which conditions it takes, and what it prints if one fails.
#include "core/base/check.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "tests/net/death.h"

namespace vesper::check_test {
namespace {

// What the message of the failed check says after its location.
template <class Act>
std::string values_of(Act act) {
  const net_test::Death death = net_test::death_of(act);
  CHECK(death.signal == SIGABRT);
  CHECK(death.said.starts_with("vesper: check failed: "));
  const std::size_t with = death.said.find(", with ");
  return with == std::string::npos ? "" : death.said.substr(with + 7, death.said.size() - with - 8);
}
#define VALUES_OF(condition) values_of([&] { VESPER_CHECK(condition); })

enum class Colour : std::uint8_t { kRed, kGreen };

constexpr int half_of(int even) {
  VESPER_CHECK(even % 2 == 0);
  return even / 2;
}
static_assert(half_of(4) == 2);

TEST_CASE("a failed comparison prints numbers, ids, times, enums and bools") {
  const std::optional<Index> none;
  const std::uint64_t most = UINT64_MAX;
  CHECK(VALUES_OF(half_of(4) + 3 <= -3) == "left = 5, right = -3");
  CHECK(VALUES_OF(most == 0) == "left = 18446744073709551615, right = 0");
  CHECK(VALUES_OF(Term(2) > Term(7)) == "left = 2, right = 7");
  CHECK(VALUES_OF(none == Index(4)) == "left = none, right = 4");
  CHECK(VALUES_OF(Index(4) == none) == "left = 4, right = none");
  CHECK(VALUES_OF(std::optional(3) == std::nullopt) == "left = 3, right = none");
  CHECK(VALUES_OF(Duration::milliseconds(-1500) >= Duration()) ==
        "left = -1.500000000s, right = 0.000000000s");
  CHECK(VALUES_OF(Colour::kRed == Colour::kGreen) == "left = 0, right = 1");
  CHECK(VALUES_OF(none.has_value() != false) == "left = false, right = false");
}

TEST_CASE("a failed check prints no text, byte or address") {
  const std::string secret = "secret";
  const int letter = 'x';
  CHECK(VALUES_OF(secret == "other") == "");
  CHECK(VALUES_OF(secret[0] == 'x') == "");
  CHECK(VALUES_OF(letter == secret[0]) == "");
  CHECK(VALUES_OF(static_cast<std::uint8_t>(secret[0]) == 7) == "");
  CHECK(VALUES_OF(static_cast<std::byte>(secret[0]) == std::byte()) == "");
  CHECK(VALUES_OF(secret.data() == nullptr) == "");
}

TEST_CASE("each operand is evaluated once, and && || ?: evaluate only what they need") {
  int calls = 0;
  const auto next = [&] { return ++calls; };
  CHECK(VALUES_OF(next() == 7) == "left = 1, right = 7");
  VESPER_CHECK(next() == 1 || next() == 0);
  VESPER_CHECK(calls == 1 ? next() == 2 : next() == 0);
  VESPER_CHECK((calls == 0 && next() == 0) || calls == 2);
  CHECK(calls == 2);
  CHECK(VALUES_OF(calls == 2 && next() == 0) == "");
  CHECK(VALUES_OF(calls == 0 || next() == 0) == "");
}

TEST_CASE("a check takes bit-fields, bit operations, pointers, optionals and lambdas") {
  struct {
    unsigned low : 3 = 5;
    bool is_set : 1 = true;
  } bits;
  const auto owner = std::make_unique<int>(1);
  const std::optional<std::size_t> zero = 0;
  VESPER_CHECK(bits.low == 5);
  VESPER_CHECK(4 < bits.low);
  VESPER_CHECK(bits.is_set);
  VESPER_CHECK(bits.low & 4);
  VESPER_CHECK(bits.low << 1 == 10);
  VESPER_CHECK(owner);
  VESPER_CHECK(owner.get() != nullptr && *owner);
  VESPER_CHECK(zero);
  VESPER_CHECK(zero <= 0U);
  VESPER_CHECK((Term(1) <=> Term(2)) < 0);
  VESPER_CHECK([&] { return bits.low; }() > 0);
  CHECK(VALUES_OF(bits.low & 2) == "");
}

}  // namespace
}  // namespace vesper::check_test
