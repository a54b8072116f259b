// Transforms for CLI11 that let a numeric option of vesper-sim also take a time or size with a
// unit. Each leaves a plain number to CLI11, so that the option's type decides what such a number
// may be: `--max-time inf` is valid, for example.
#pragma once

#include <fmt/format.h>

#include "apps/command_line.h"
#include "apps/quantity.h"
#include "core/base/time.h"

namespace vesper::app {

// Parses the text as `quantity`, and divides the amount by `divisor` to get the option's Number.
template <class Number>
CLI::Validator number_or_quantity(const Quantity& quantity, std::int64_t divisor) {
  const auto convert = [quantity, divisor](std::string& text) -> std::string {
    if (Number plain = 0; text.empty() || CLI::detail::lexical_cast(text, plain))
      return std::is_integral_v<Number> ? check_whole_number(text) : "";
    const Result<std::int64_t> amount = parse_quantity(text, quantity);
    if (!amount.ok()) return amount.error().message;
    text = fmt::to_string(static_cast<Number>(amount.value()) / static_cast<Number>(divisor));
    return {};
  };
  return {convert, ""};
}

// For an option that holds a double in `unit`.
inline CLI::Validator time_in(const Unit& unit, Duration min = {},
                              Duration max = Duration::nanoseconds(36'500 * kDays.factor)) {
  return number_or_quantity<double>({kNanoseconds, min.nanoseconds(), max.nanoseconds(), unit},
                                    unit.factor);
}

inline CLI::Validator whole_seconds(std::int64_t max = 36'500 * (kDays.factor / kSeconds.factor)) {
  return number_or_quantity<std::uint64_t>({kSeconds, 0, max}, 1);
}

// Rounds down, so that a limit may also have a decimal unit, as in 4GB.
inline CLI::Validator whole_mebibytes() {
  return number_or_quantity<std::uint64_t>({kBytes, 0, kGibibytes.factor << 20, kMebibytes},
                                           kMebibytes.factor);
}

}  // namespace vesper::app
