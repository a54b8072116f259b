#include "apps/quantity.h"

#include "core/base/text.h"

namespace vesper::app {

Result<std::int64_t> parse_quantity(std::string_view text, const Quantity& quantity) {
  const auto refuse = [&](const std::string& why) {
    return invalid('\'' + escape_unprintable(text) + "' " + why);
  };
  const Unit default_unit = quantity.default_unit.value_or(quantity.unit);
  const std::optional<units::Amount> amount = units::parse(text, quantity.unit, default_unit);
  if (!amount) {
    return refuse(quantity.unit.kind == Unit::Kind::kTime
                      ? "is not a time; write a number with ms, s, m, h or d, such as 30s"
                      : "is not a size; write a number with B, KiB, MiB or GiB, such as 64MiB");
  }
  if (!amount->is_within(quantity.min, quantity.max)) {
    std::string why = "is not in the range " + range_text(quantity);
    if (is_digit(text.back())) why.append("; the default unit is ").append(default_unit.symbol);
    return refuse(why);
  }
  if (!amount->whole && (quantity.unit.factor > 1 || amount->floor < 1)) {
    return refuse("is not a multiple of " + amount_text(1, quantity.unit) + "; write for example " +
                  amount_text(amount->floor + 1, quantity.unit));
  }
  return amount->whole.value_or(amount->floor);
}

std::string range_text(const Quantity& quantity) {
  return amount_text(quantity.min, quantity.unit) + " to " +
         amount_text(quantity.max, quantity.unit);
}

}  // namespace vesper::app
