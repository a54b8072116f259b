#include "apps/quantity.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>

#include "apps/spelling.h"
#include "core/base/text.h"

namespace vesper::app {

namespace {

// Larger units come first, and binary sizes come before decimal sizes, because amount_text() prints
// an amount in the first unit that gives a whole number.
constexpr std::array kUnits{
    kDays,
    Unit{Unit::Kind::kTime, "h", 3600 * kSeconds.factor},
    Unit{Unit::Kind::kTime, "m", 60 * kSeconds.factor},
    Unit{Unit::Kind::kTime, "min", 60 * kSeconds.factor},
    kSeconds,
    kMilliseconds,
    Unit{Unit::Kind::kTime, "us", 1000},
    kNanoseconds,
    Unit{Unit::Kind::kSize, "TiB", 1024 * kGibibytes.factor},
    kGibibytes,
    kMebibytes,
    Unit{Unit::Kind::kSize, "KiB", 1024},
    Unit{Unit::Kind::kSize, "TB", 1'000'000'000'000},
    Unit{Unit::Kind::kSize, "GB", 1'000'000'000},
    Unit{Unit::Kind::kSize, "MB", 1'000'000},
    Unit{Unit::Kind::kSize, "kB", 1000},
    kBytes,
};

// Looks up a unit, ignoring case. A binary unit may be abbreviated: G and Gi both mean GiB.
std::optional<Unit> find_unit(Unit::Kind kind, std::string_view typed) {
  const std::string name = ascii_lower_case(typed);
  for (const Unit& unit : kUnits) {
    const std::string symbol = ascii_lower_case(unit.symbol);
    const bool is_short = !name.empty() && symbol.ends_with("ib") && symbol.starts_with(name);
    if (unit.kind == kind && (name == symbol || is_short)) return unit;
  }
  return std::nullopt;
}

// Parses `text`, and returns the amount in quantity.unit, or nullopt if `text` is malformed. A time
// may have several parts, as in 1h30m.
std::optional<long double> amount_in(std::string_view text, const Quantity& quantity) {
  const std::string whole(trim_blanks(text));
  long double sum = 0;
  std::string_view rest = whole;
  do {
    const bool is_first = rest.size() == whole.size();
    if (!is_first && (quantity.unit.kind == Unit::Kind::kSize || !is_digit(rest[0]) || sum < 0))
      return std::nullopt;
    char* end = nullptr;
    const long double number = std::strtold(rest.data(), &end);
    if (end == rest.data() || !std::isfinite(number)) return std::nullopt;
    rest = trim_blanks(rest.substr(static_cast<std::size_t>(end - rest.data())));
    const std::string_view symbol(rest.begin(),
                                  std::find_if_not(rest.begin(), rest.end(), is_letter));
    const std::optional<Unit> unit = is_first && rest.empty()
                                         ? quantity.default_unit.value_or(quantity.unit)
                                         : find_unit(quantity.unit.kind, symbol);
    if (!unit) return std::nullopt;
    sum += number * (static_cast<long double>(unit->factor) / quantity.unit.factor);
    rest = trim_blanks(rest.substr(symbol.size()));
  } while (!rest.empty());
  return sum;
}

}  // namespace

Result<std::int64_t> parse_quantity(std::string_view text, const Quantity& quantity) {
  const auto refuse = [&](const std::string& why) {
    return invalid('\'' + escape_typed(text) + "' " + why);
  };
  const std::optional<long double> amount = amount_in(text, quantity);
  if (!amount) {
    return refuse(quantity.unit.kind == Unit::Kind::kTime
                      ? "is not a time; write a number with ms, s, m, h or d, such as 30s"
                      : "is not a size; write a number with B, KiB, MiB or GiB, such as 64MiB");
  }
  // A decimal fraction, as in 0.1s, is not exact in binary, so a nearly whole amount counts as
  // whole.
  const long double nearest = std::round(*amount);
  const bool is_whole = std::abs(*amount - nearest) <= std::abs(nearest) * 1e-15L;
  const long double exact = is_whole ? nearest : *amount;
  if (exact < quantity.min || exact > quantity.max) {
    std::string why = "is not in the range " + range_text(quantity);
    if (is_digit(text.back()))
      why.append("; the default unit is ")
          .append(quantity.default_unit.value_or(quantity.unit).symbol);
    return refuse(why);
  }
  if (!is_whole && (quantity.unit.factor > 1 || exact < 1)) {
    return refuse("is not a multiple of " + amount_text(1, quantity.unit) + "; write for example " +
                  amount_text(static_cast<std::int64_t>(std::ceil(exact)), quantity.unit));
  }
  return static_cast<std::int64_t>(exact);
}

std::string amount_text(std::int64_t amount, const Unit& unit) {
  if (amount == 0) return "0";
  const Unit& largest = *std::find_if(kUnits.begin(), kUnits.end(), [&](const Unit& each) {
    return each.kind == unit.kind && each.factor % unit.factor == 0 &&
           amount % (each.factor / unit.factor) == 0;
  });
  return std::to_string(amount / (largest.factor / unit.factor)).append(largest.symbol);
}

std::string range_text(const Quantity& quantity) {
  return amount_text(quantity.min, quantity.unit) + " to " +
         amount_text(quantity.max, quantity.unit);
}

}  // namespace vesper::app
