// Parses the sizes and times that people give to vesperd and vesperctl, such as 4GiB or 1h30m. Does
// no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace vesper::app {

inline constexpr const char* kUnitsUsage =
    "A TIME or SIZE takes a unit, as in 500ms, 1h30m, 7d, 64KiB or 1.5GB. A number without a\n"
    "unit has the unit that the option's description names.";

struct Unit {
  enum class Kind : std::uint8_t { kTime, kSize };
  Kind kind;
  std::string_view symbol;
  std::int64_t factor;  // in nanoseconds or bytes
};

inline constexpr Unit kNanoseconds{Unit::Kind::kTime, "ns", 1};
inline constexpr Unit kMilliseconds{Unit::Kind::kTime, "ms", 1'000'000};
inline constexpr Unit kSeconds{Unit::Kind::kTime, "s", 1'000'000'000};
inline constexpr Unit kDays{Unit::Kind::kTime, "d", 86'400 * kSeconds.factor};
inline constexpr Unit kBytes{Unit::Kind::kSize, "B", 1};
inline constexpr Unit kMebibytes{Unit::Kind::kSize, "MiB", 1 << 20};
inline constexpr Unit kGibibytes{Unit::Kind::kSize, "GiB", 1 << 30};

// The values that an option accepts.
struct Quantity {
  Unit unit;  // the unit of `min`, `max` and the parsed amount
  std::int64_t min = INT64_MIN;
  std::int64_t max = INT64_MAX;
  std::optional<Unit> default_unit;  // applies to a number without a unit; nullopt means `unit`
};

// Returns the amount in quantity.unit. A fraction of a byte or of a nanosecond is rounded down. A
// fraction of a larger unit is an error, because rounding could turn 500ms into 0 seconds, which
// often means "never".
// Errors: kInvalid; the message quotes the text and says what to write instead.
Result<std::int64_t> parse_quantity(std::string_view text, const Quantity& quantity);

// Formats `amount`, which is given in `unit`. Uses a larger unit if the number stays whole: 300
// seconds become "5m".
std::string amount_text(std::int64_t amount, const Unit& unit);
// Formats the range of allowed values, such as "1ms to 1h".
std::string range_text(const Quantity& quantity);

}  // namespace vesper::app
