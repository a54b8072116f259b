// Checks a size or time of an option, such as 4GiB or 1h30m, against the option's range and unit.
// core/base/units.h parses the text. Does no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/base/units.h"

namespace vesper::app {

inline constexpr const char* kUnitsUsage =
    "A TIME or SIZE takes a unit, as in 500ms, 1h30m, 7d, 64KiB or 1.5GB. A number without a\n"
    "unit has the unit that the option's description names.";

using units::amount_text;
using units::kBytes;
using units::kDays;
using units::kGibibytes;
using units::kMebibytes;
using units::kMilliseconds;
using units::kMinutes;
using units::kNanoseconds;
using units::kSeconds;
using units::Unit;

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

// Formats the range of allowed values, such as "1ms to 1h".
std::string range_text(const Quantity& quantity);

}  // namespace vesper::app
