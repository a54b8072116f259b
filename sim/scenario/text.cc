#include "sim/scenario/text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "core/base/units.h"
#include "sim/scenario/condition.h"

namespace vesper::sim {

namespace {

Error expected(std::string_view what, std::string_view text) {
  return {ErrorCode::kInvalid, fmt::format("expected {}, not \"{}\"", what, text)};
}

// Removes a decimal number from the front of `text`. Its unit is 1/scale, a power of ten.
std::optional<std::int64_t> take_decimal(std::string_view& text, std::int64_t scale) {
  constexpr std::int64_t kMost = std::int64_t{1} << 52;
  std::size_t at = 0;
  std::int64_t whole = 0;
  for (; at < text.size() && is_digit(text[at]); ++at) {
    whole = whole * 10 + (text[at] - '0');
    if (whole > kMost / scale) return std::nullopt;
  }
  if (at == 0) return std::nullopt;
  std::int64_t result = whole * scale;
  if (at < text.size() && text[at] == '.') {
    ++at;
    const std::size_t first = at;
    for (; at < text.size() && is_digit(text[at]); ++at) {
      scale /= 10;
      // Too many decimal places are an error. Nothing is rounded.
      if (scale == 0 && text[at] != '0') return std::nullopt;
      result += (text[at] - '0') * scale;
    }
    if (at == first) return std::nullopt;
  }
  text.remove_prefix(at);
  return result;
}

struct DurationUnit {
  const char* name;
  std::int64_t nanoseconds;
};
// A duration is written in the first unit that it reaches.
constexpr DurationUnit kUnits[] = {
    {"s", 1'000'000'000}, {"ms", 1'000'000}, {"us", 1'000}, {"ns", 1}};

constexpr Duration kLongest = Duration::nanoseconds(std::int64_t{1} << 58);

// A number of a frame is below a billion, which is more than any run sends.
constexpr std::size_t kFrameDigits = 9;

// Without leading zeros.
std::optional<std::uint32_t> parse_number(std::string_view text, std::size_t digits_max) {
  if (text.empty() || text.size() > digits_max) return std::nullopt;
  if (text.size() > 1 && text[0] == '0') return std::nullopt;
  return parse_integer<std::uint32_t>(text);
}

std::string format_scaled(std::int64_t value, std::int64_t scale) {
  const std::int64_t whole = value / scale;
  std::int64_t rest = value % scale;
  std::string text = std::to_string(whole);
  if (rest == 0) return text;
  text += '.';
  while (rest != 0) {
    scale /= 10;
    text += static_cast<char>('0' + rest / scale);
    rest %= scale;
  }
  return text;
}

struct AmountUnit {
  std::string_view name;
  std::uint64_t factor;
};
// An amount is written in the first unit that divides it.
constexpr AmountUnit kSizeUnits[] = {{"GiB", 1 << 30},  {"GB", 1'000'000'000}, {"MiB", 1 << 20},
                                     {"MB", 1'000'000}, {"KiB", 1 << 10},      {"kB", 1'000},
                                     {"B", 1}};
constexpr AmountUnit kBitUnits[] = {
    {"Gbit", 1'000'000'000}, {"Mbit", 1'000'000}, {"kbit", 1'000}, {"bit", 1}};

// Drops a fraction of a byte or bit. Nullopt: malformed, negative, or too large to count in bits.
std::optional<std::uint64_t> amount_of(std::string_view text, const units::Unit& unit,
                                       const std::optional<units::Unit>& default_unit = {}) {
  const std::optional<units::Amount> amount = units::parse(text, unit, default_unit);
  if (!amount || amount->floor < 0 || amount->floor > INT64_MAX / 8) return std::nullopt;
  return static_cast<std::uint64_t>(amount->floor);
}

std::string format_amount(std::uint64_t amount, std::span<const AmountUnit> units) {
  while (units.size() > 1 && (amount == 0 || amount % units[0].factor != 0))
    units = units.subspan(1);
  return fmt::format("{}{}", amount / units[0].factor, units[0].name);
}

}  // namespace

Result<Duration> parse_duration(std::string_view text) {
  const std::optional<units::Amount> amount = units::parse(text, units::kNanoseconds);
  if (!amount) return expected("a duration such as \"150ms\" (units ns, us, ms, s, m, h, d)", text);
  if (!amount->is_within(-kLongest.nanoseconds(), kLongest.nanoseconds()))
    return expected("a duration of at most 9 years", text);
  if (!amount->whole) return expected("a duration in whole nanoseconds", text);
  return Duration::nanoseconds(*amount->whole);
}

Result<Duration> parse_duration_or_seconds(std::string_view text) {
  const Result<Duration> duration = parse_duration(text);
  return duration.ok() ? duration : parse_duration(std::string(text) + 's');
}

std::string rounded_time(Duration time) {
  const bool is_short = time < Duration::seconds(1);
  const std::int64_t thousandths = time.nanoseconds() / (is_short ? 1000 : 1'000'000);
  return fmt::format("{}.{:03}{}", thousandths / 1000, thousandths % 1000, is_short ? "ms" : "s");
}

std::string format_duration(Duration duration) {
  std::int64_t count = duration.nanoseconds();
  const std::string sign = count < 0 ? "-" : "";
  if (count < 0) count = -count;
  if (count == 0) return "0s";
  for (const DurationUnit& unit : kUnits) {
    if (count >= unit.nanoseconds) return sign + format_scaled(count, unit.nanoseconds) + unit.name;
  }
  VESPER_UNREACHABLE();
}

Result<Span> parse_span(std::string_view text) {
  std::string_view rest = text;
  const auto count = take_decimal(rest, 1);
  if (count && (rest == " election timeouts" || rest == " election timeout")) {
    return Span{.fixed = {}, .election_timeouts = *count};
  }
  const Result<Duration> fixed = parse_duration(text);
  if (!fixed.ok() || fixed.value() < Duration()) {
    return expected("a span such as \"3s\" or \"10 election timeouts\"", text);
  }
  return Span{.fixed = fixed.value(), .election_timeouts = 0};
}

std::string format_span(const Span& span) {
  if (span.election_timeouts == 0) return format_duration(span.fixed);
  return fmt::format("{} election timeouts", span.election_timeouts);
}

Result<Rate> parse_rate(std::string_view text) {
  std::string_view rest = text;
  const auto count = take_decimal(rest, 1000);
  if (!count || rest != "/s") return expected("a rate such as \"200/s\"", text);
  return Rate{static_cast<std::uint64_t>(*count)};
}

std::string format_rate(Rate rate) {
  return format_scaled(static_cast<std::int64_t>(rate.per_kilosecond), 1000) + "/s";
}

Result<Size> parse_size(std::string_view text) {
  if (const auto bytes = amount_of(text, units::kBytes, units::kBytes)) return Size{*bytes};
  return expected("a size such as \"300MiB\" (units B, kB, MB, GB, KiB, MiB, GiB)", text);
}

std::string format_size(Size size) {
  return format_amount(size.bytes, kSizeUnits);
}

Result<Bandwidth> parse_bandwidth(std::string_view text) {
  std::string amount(trim_blanks(text));
  const bool is_rate = amount.ends_with("/s") || amount.ends_with("ps");
  if (is_rate) amount.resize(amount.size() - 2);
  // To tc, "mbps" means megabytes.
  if (is_rate && (amount.ends_with("mb") || amount.ends_with("gb"))) {
    return invalid(fmt::format(R"("{0}" has two meanings: write "{1}{2}bit/s" or "{1}{2}B/s")",
                               text,
                               trim_blanks(std::string_view(amount).substr(0, amount.size() - 2)),
                               amount.ends_with("mb") ? 'M' : 'G'));
  }
  // Unlike in a size, b is a bit, and the B of bytes is required: "10M/s" could mean either.
  if (is_rate && amount.ends_with('b')) amount += "it";
  if (const auto bits = amount_of(amount, units::kBits)) return Bandwidth{*bits};
  if (const auto bytes = amount_of(amount, units::kBytes);
      bytes && is_rate && amount.ends_with('B'))
    return Bandwidth::of_bytes(*bytes);
  return expected(
      "a bandwidth such as \"10Mbit/s\" or \"50MB/s\" (units bit, kbit, Mbit, Gbit, or those of a "
      "size)",
      text);
}

std::string format_bandwidth(Bandwidth bandwidth) {
  return format_amount(bandwidth.bits_per_second, kBitUnits) + "/s";
}

std::string format_parts(Parts parts) {
  std::string text = format_scaled(static_cast<std::int64_t>(parts.per_million), 1'000'000);
  if (text.find('.') == std::string::npos) text += ".0";
  return text;
}

Result<FrameSpan> parse_frame_span(std::string_view text) {
  const auto problem = [&] {
    return expected("message numbers such as \"3\", \"5..8\" or \"12..\"", text);
  };
  const std::size_t dots = text.find("..");
  const auto first = parse_number(text.substr(0, dots), kFrameDigits);
  if (!first || *first == 0) return problem();
  if (dots == std::string_view::npos) return FrameSpan{*first, *first};
  const std::string_view rest = text.substr(dots + 2);
  if (rest.empty()) return FrameSpan{*first, FrameSpan::kNoLast};
  const auto last = parse_number(rest, kFrameDigits);
  if (!last || *last <= *first) return problem();
  return FrameSpan{*first, *last};
}

std::string format_frame_span(const FrameSpan& span) {
  if (span.first == span.last) return fmt::format("{}", span.first);
  if (span.last == FrameSpan::kNoLast) return fmt::format("{}..", span.first);
  return fmt::format("{}..{}", span.first, span.last);
}

std::optional<std::uint32_t> parse_node(std::string_view text) {
  if (text.empty() || text[0] != 'n') return std::nullopt;
  return parse_number(text.substr(1), 4);
}

bool is_free_name(std::string_view text) {
  return is_name(text) && !parse_node(text) && !find_group(text) && !is_condition_word(text);
}

verbs::Revision parse_revision(std::string_view text) {
  const std::size_t plus = text.rfind('+');
  if (plus == std::string_view::npos) return {std::string(text)};
  std::string_view name = text.substr(0, plus);
  std::string_view digits = text.substr(plus + 1);
  while (name.ends_with(' ')) name.remove_suffix(1);
  while (digits.starts_with(' ')) digits.remove_prefix(1);
  const auto number = parse_integer<std::uint64_t>(digits);
  if (!number || digits.size() > 9) return {std::string(text)};
  return {std::string(name), *number};
}

Result<Selector> parse_selector(std::string_view text) {
  if (const auto node = parse_node(text)) {
    return Selector{.kind = Selector::Kind::kNode, .number = *node};
  }
  if (const auto kind = find_group(text)) {
    return Selector{.kind = *kind, .number = 0};
  }
  constexpr std::string_view kFollower = "follower[";
  if (text.starts_with(kFollower) && text.ends_with(']')) {
    const std::string_view inside =
        text.substr(kFollower.size(), text.size() - kFollower.size() - 1);
    if (const auto number = parse_number(inside, 4)) {
      return Selector{.kind = Selector::Kind::kFollower, .number = *number};
    }
  }
  if (text.starts_with("in[") && text.ends_with(']')) {
    const auto state = find_word(kTransientNames, text.substr(3, text.size() - 4));
    if (!state) return expected("in[STATE] with " + one_of(kTransientNames), text);
    return Selector{.kind = Selector::Kind::kIn, .number = static_cast<std::uint32_t>(*state)};
  }
  if (is_free_name(text) || text == "follower[random]") {
    return Selector{.kind = Selector::Kind::kName, .number = 0, .name = std::string(text)};
  }
  return expected(
      "a node: n0, leader, follower[0], followers, all, up, down, rest, random, minority, majority "
      "or a name given by `as`",
      text);
}

}  // namespace vesper::sim
