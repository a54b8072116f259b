// Parses the times and sizes that people write in vesper's own options and files, such as 1h30m or
// 4GiB. apps/manual/reference/options.md lists the spellings. Each caller adds its limits and error
// messages. The arithmetic uses only integers, so a scenario means the same with every compiler.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace vesper::units {

struct Unit {
  enum class Kind : std::uint8_t { kTime, kSize, kBits };
  Kind kind;
  std::string_view symbol;
  std::int64_t factor;  // in nanoseconds, bytes or bits
};

inline constexpr Unit kNanoseconds{Unit::Kind::kTime, "ns", 1};
inline constexpr Unit kMilliseconds{Unit::Kind::kTime, "ms", 1'000'000};
inline constexpr Unit kSeconds{Unit::Kind::kTime, "s", 1'000'000'000};
inline constexpr Unit kMinutes{Unit::Kind::kTime, "m", 60 * kSeconds.factor};
inline constexpr Unit kDays{Unit::Kind::kTime, "d", 86'400 * kSeconds.factor};
inline constexpr Unit kBytes{Unit::Kind::kSize, "B", 1};
inline constexpr Unit kMebibytes{Unit::Kind::kSize, "MiB", 1 << 20};
inline constexpr Unit kGibibytes{Unit::Kind::kSize, "GiB", 1 << 30};
inline constexpr Unit kBits{Unit::Kind::kBits, "bit", 1};

struct Amount {
  // The amount, rounded down. If it does not fit, this is INT64_MAX and `whole` is nullopt, so that
  // is_within() fails for every range.
  std::int64_t floor = 0;
  // The amount, if its first 15 digits are those of a whole number. Further digits do not count,
  // because a script that computes with floating point prints 0.3 as 0.30000000000000004.
  std::optional<std::int64_t> whole;

  bool is_within(std::int64_t min, std::int64_t max) const {
    return whole ? min <= *whole && *whole <= max : min <= floor && floor < max;
  }
};

// Returns how many of `unit` the text means, or nullopt if it is not an amount of that kind. A
// number without a unit has `default_unit`, and is malformed if that is nullopt.
std::optional<Amount> parse(std::string_view text, const Unit& unit,
                            const std::optional<Unit>& default_unit = std::nullopt);

// Formats `amount`, which is given in `unit`. Uses a larger unit if the number stays whole: 300
// seconds become "5m".
std::string amount_text(std::int64_t amount, const Unit& unit);

}  // namespace vesper::units
