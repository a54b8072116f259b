// Makes an integer option of CLI11 take a size or a time with a unit.
#pragma once

#include "apps/command_line.h"
#include "apps/quantity.h"

namespace vesper::app {

// Says which numbers are accepted without a unit. kWhole refuses 0100, which could be meant as
// octal, and any decimal point, because 1.000 could be meant as a thousand. kDecimal accepts both.
enum class BareNumber : std::uint8_t { kWhole, kDecimal };

// Makes `option` accept a value with a unit, and converts the value to an integer in quantity.unit.
inline CLI::Option* with_unit(CLI::Option* option, const Quantity& quantity,
                              BareNumber bare = BareNumber::kWhole) {
  const auto convert = [quantity, bare](std::string& text) -> std::string {
    if (bare == BareNumber::kWhole && text.find_first_not_of(" +-.0123456789") == text.npos) {
      if (text.find('.') != text.npos) return text + " needs a unit, because it has a fraction";
      if (std::string doubt = check_whole_number(text); !doubt.empty()) return doubt;
    }
    const Result<std::int64_t> amount = parse_quantity(text, quantity);
    if (!amount.ok()) return amount.error().message;
    text = std::to_string(amount.value());
    return {};
  };
  return option->type_name(quantity.unit.kind == Unit::Kind::kTime ? "TIME" : "SIZE")
      ->transform(CLI::Validator(convert, quantity.max == INT64_MAX ? "" : range_text(quantity)));
}

}  // namespace vesper::app
