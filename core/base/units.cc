#include "core/base/units.h"

#include <algorithm>
#include <array>
#include <vector>

#include "core/base/text.h"

namespace vesper::units {

namespace {

// amount_text() prints the first unit that gives a whole number. So larger units come first, binary
// sizes come before decimal sizes, and the usual symbol of a unit comes before its others.
constexpr std::array kUnits{
    kDays,
    Unit{Unit::Kind::kTime, "h", 60 * kMinutes.factor},
    kMinutes,
    Unit{Unit::Kind::kTime, "min", kMinutes.factor},
    kSeconds,
    Unit{Unit::Kind::kTime, "sec", kSeconds.factor},
    kMilliseconds,
    Unit{Unit::Kind::kTime, "us", 1000},
    Unit{Unit::Kind::kTime, "\u00b5s", 1000},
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
    Unit{Unit::Kind::kBits, "Gbit", 1'000'000'000},
    Unit{Unit::Kind::kBits, "Mbit", 1'000'000},
    Unit{Unit::Kind::kBits, "kbit", 1000},
    kBits,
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

// A number without a sign. Its point comes after `point` digits, and may lie outside of `digits`.
struct Number {
  int base = 10;
  std::vector<int> digits;
  std::int64_t point = 0;

  std::int64_t size() const { return static_cast<std::int64_t>(digits.size()); }
  int digit(std::int64_t place) const {
    return place >= 0 && place < size() ? digits[static_cast<std::size_t>(place)] : 0;
  }
};

// Removes an exponent such as "e-3" from the front of `text`. Returns 0 if there is none.
std::int64_t take_exponent(std::string_view& text, std::string_view letters) {
  // No amount needs a larger exponent, and the limit keeps the loops over the digits short.
  constexpr std::int64_t kExponentMax = 10'000;
  if (text.size() < 2 || letters.find(text[0]) == std::string_view::npos) return 0;
  const bool is_negative = text[1] == '-';
  const std::size_t first = is_negative || text[1] == '+' ? 2 : 1;
  std::size_t end = first;
  std::int64_t exponent = 0;
  for (; end < text.size() && is_digit(text[end]); ++end)
    exponent = std::min(exponent * 10 + (text[end] - '0'), kExponentMax);
  if (end > first) text.remove_prefix(end);
  return is_negative ? -exponent : exponent;
}

// Removes a number in C's syntax from the front of `text`: 15, 1.5, .5, 15e-1, 0x1f or 0x1.8p3. A
// hexadecimal number is kept as bits, because its exponent counts bits.
std::optional<Number> take_number(std::string_view& text) {
  const bool is_hexadecimal = text.starts_with("0x") || text.starts_with("0X");
  if (is_hexadecimal) text.remove_prefix(2);
  Number number{.base = is_hexadecimal ? 2 : 10};
  std::optional<std::int64_t> point;
  for (; !text.empty(); text.remove_prefix(1)) {
    const auto digit = parse_integer<int>(text.substr(0, 1), is_hexadecimal ? 16 : 10);
    if (text[0] == '.' && !point) {
      point = number.size();
    } else if (!digit) {
      break;
    } else if (is_hexadecimal) {
      for (int bit = 3; bit >= 0; --bit) number.digits.push_back(*digit >> bit & 1);
    } else {
      number.digits.push_back(*digit);
    }
  }
  if (number.digits.empty()) return std::nullopt;
  number.point = point.value_or(number.size()) + take_exponent(text, is_hexadecimal ? "pP" : "eE");
  return number;
}

// 64 bits are too few, because an option in seconds may exceed 2^63 nanoseconds.
__extension__ using Wide = __int128;

// A sum of nanoseconds, bytes or bits, with 18 decimal places.
class Sum {
 public:
  void add(const Number& number, const Unit& unit) {
    Wide whole = 0;
    for (std::int64_t place = 0; place < number.point; ++place)
      whole = std::min(whole * number.base + Wide{number.digit(place)} * unit.factor, kTooLarge);
    // Rounding up keeps a tiny amount from becoming 0, which often means "never".
    Wide fraction = 0;
    for (std::int64_t place = number.size() - 1; place >= number.point; --place)
      fraction =
          (fraction + kOne * number.digit(place) * unit.factor + number.base - 1) / number.base;
    fraction += fraction_;
    whole_ = std::min(whole_ + whole + fraction / kOne, kTooLarge);
    fraction_ = fraction % kOne;
  }

  Amount in(const Unit& unit, int sign) const {
    const Wide count = whole_ / unit.factor;
    const Wide above = whole_ % unit.factor * kOne + fraction_;
    const Wide below = unit.factor * kOne - above;
    const Wide nearest = above < below ? count : count + 1;
    const Wide floor = sign * (sign < 0 && above > 0 ? count + 1 : count);
    if (floor < INT64_MIN || sign * nearest > INT64_MAX) return {.floor = INT64_MAX};
    Amount amount{.floor = static_cast<std::int64_t>(floor)};
    if (std::min(above, below) <= nearest * unit.factor * (kOne / kWholePrecision))
      amount.whole = static_cast<std::int64_t>(sign * nearest);
    return amount;
  }

 private:
  static constexpr Wide kOne = 1'000'000'000'000'000'000;
  static constexpr Wide kWholePrecision = 1'000'000'000'000'000;  // see Amount::whole
  // More than 2^63 of the largest unit.
  static constexpr Wide kTooLarge = Wide{kDays.factor} << 64;

  Wide whole_ = 0;
  Wide fraction_ = 0;  // below kOne
};

}  // namespace

std::optional<Amount> parse(std::string_view text, const Unit& unit,
                            const std::optional<Unit>& default_unit) {
  text = trim_blanks(text);
  // The sign applies to all parts of a time: -1m30s is 90 seconds below zero.
  const int sign = text.starts_with('-') ? -1 : 1;
  if (sign < 0) {
    text = trim_blanks(text.substr(1));
  } else if (text.starts_with('+')) {
    text.remove_prefix(1);
  }
  Sum sum;
  for (bool is_first = true; is_first || !text.empty(); is_first = false) {
    if (!is_first && unit.kind != Unit::Kind::kTime) return std::nullopt;
    const std::optional<Number> number = take_number(text);
    const std::string_view symbol = text.substr(0, text.find_first_of("0123456789"));
    const std::optional<Unit> written =
        is_first && text.empty() ? default_unit : find_unit(unit.kind, trim_blanks(symbol));
    if (!number || !written) return std::nullopt;
    sum.add(*number, *written);
    text.remove_prefix(symbol.size());
  }
  return sum.in(unit, sign);
}

std::string amount_text(std::int64_t amount, const Unit& unit) {
  if (amount == 0) return "0";
  const Unit& largest = *std::find_if(kUnits.begin(), kUnits.end(), [&](const Unit& each) {
    return each.kind == unit.kind && each.factor % unit.factor == 0 &&
           amount % (each.factor / unit.factor) == 0;
  });
  return std::to_string(amount / (largest.factor / unit.factor)).append(largest.symbol);
}

}  // namespace vesper::units
