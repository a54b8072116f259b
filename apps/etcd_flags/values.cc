#include "apps/etcd_flags/values.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "core/base/text.h"

namespace vesper::etcd_start {

namespace {

std::optional<double> parse_decimal(const std::string& text) {
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  if (text.empty() || *end != '\0' || !std::isfinite(number)) return std::nullopt;
  return number;
}

bool has_control_character(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char letter) { return letter < ' '; });
}

}  // namespace

std::string spell_boolean(std::string_view text) {
  const std::string word = ascii_lower_case(text);
  if (std::ranges::count(split("true,t,1,yes,y,on"), word) > 0) return "true";
  return std::ranges::count(split("false,f,0,no,n,off"), word) > 0 ? "false" : "";
}

// Accepts exponents, because Helm writes large numbers that way. Refuses the ambiguous forms 0100
// (perhaps octal) and 1.000 (perhaps one thousand).
std::optional<std::int64_t> parse_number(std::string text) {
  std::erase(text, '_');
  if (text.ends_with(".0")) text.resize(text.size() - 2);
  const bool is_octal = text.size() > 1 && text[0] == '0' && text[1] != 'x';
  const bool has_groups = text.contains('.') && text.find_first_of("eE") == std::string::npos;
  const std::optional<double> number = parse_decimal(text);
  if (is_octal || has_groups || !number || std::floor(*number) != *number) return std::nullopt;
  return static_cast<std::int64_t>(std::clamp(*number, -0x1p62, 0x1p62));
}

std::optional<Duration> parse_duration(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789.";
  const std::map<std::string_view, double> units{{"ns", 1},  {"us", 1e3}, {"µs", 1e3},  {"ms", 1e6},
                                                 {"s", 1e9}, {"m", 60e9}, {"h", 3600e9}};
  if (text.starts_with('+')) text.remove_prefix(1);
  if (text == "0") return Duration();
  double sum = 0;
  do {
    const std::string digits(text.substr(0, text.find_first_not_of(kDigits)));
    text.remove_prefix(digits.size());
    const auto unit = units.find(text.substr(0, text.find_first_of(kDigits)));
    const std::optional<double> number = parse_decimal(digits);
    if (!number || unit == units.end()) return std::nullopt;
    text.remove_prefix(unit->first.size());
    sum += *number * unit->second;
  } while (!text.empty());
  return Duration::nanoseconds(static_cast<std::int64_t>(std::min(sum, 1e18)));
}

bool is_signed_duration(std::string_view text) {
  return parse_duration(text.substr(text.starts_with('-') ? 1 : 0)).has_value();
}

Status Values::set(const Flag& flag, std::string_view text, const std::string& place) {
  if (flag.type == Type::kNames) return set_names(flag, split_exactly(text), place);
  std::string value(trim_blanks(text));
  const auto wrong = [&](const char* cause) {
    return Error{ErrorCode::kInvalid, place + ": " + cause};
  };
  if (value.empty() && !text.empty() && flag.treatment == Treatment::kProtects)
    return wrong("is blank; give it a value, or remove it");
  // A comma-separated list may span several lines, but one element may not.
  for (const std::string& element : split(value)) {
    if (has_control_character(element) && flag.treatment != Treatment::kIgnored)
      return wrong("has a line break or a control character");
  }
  for (const char* const quote : {"“", "”", "„", "‘", "’"}) {
    if (value.starts_with(quote)) return wrong("write plain quotes, or none");
  }
  const std::string boolean = spell_boolean(value);
  if (flag.type == Type::kBool && !boolean.empty()) value = boolean;
  // The value of an ignored flag is never used, so its type is not checked.
  const Type type = flag.treatment == Treatment::kIgnored ? Type::kText : flag.type;
  if (type == Type::kBool && boolean.empty()) return wrong("must be true or false");
  if (type == Type::kNumber && !parse_number(value))
    return wrong("must be a whole number, without a unit, separators or a leading zero");
  if (type == Type::kDuration && !is_signed_duration(value))
    return wrong("must be a duration with a unit, such as 5s or 1h30m");
  values_.erase(flag.name);
  if (!value.empty() || flag.name == "auth-token")
    values_.emplace(flag.name, Value{&flag, value, place});
  return {};
}

Status Values::set_names(const Flag& flag, const std::vector<std::string>& names,
                         const std::string& place) {
  std::string lines;
  for (const std::string& name : names) {
    if (trim_blanks(name).empty()) continue;
    if (has_control_character(name))
      return Error{ErrorCode::kInvalid, place + ": has a line break or a control character"};
    if (trim_blanks(name) != name)
      warn(fmt::format("{}: the spaces in \"{}\" are part of the name; remove them", place, name));
    lines.append(lines.empty() ? "" : "\n").append(name);
  }
  if (lines.empty()) {
    return Error{ErrorCode::kInvalid,
                 place + ": is blank, so nobody could connect; list the names, or remove it"};
  }
  values_.insert_or_assign(flag.name, Value{&flag, lines, place});
  return {};
}

bool Values::has(const std::string& name) const {
  VESPER_CHECK(find_flag(name) != nullptr);
  return values_.contains(name);
}

std::string Values::text(const std::string& name, const std::string& usual) const {
  return has(name) ? values_.at(name).text : usual;
}

std::int64_t Values::number(const std::string& name, std::int64_t usual) const {
  return parse_number(text(name)).value_or(usual);
}

Duration Values::duration(const std::string& name) const {
  return parse_duration(text(name)).value_or(Duration());
}

std::vector<std::string> Values::names(const std::string& name) const {
  return has(name) ? split_exactly(text(name), '\n') : std::vector<std::string>();
}

std::string Values::about(const std::string& name, const std::string& words) const {
  return (has(name) ? values_.at(name).place : "--" + name) + ": " + words;
}

}  // namespace vesper::etcd_start
