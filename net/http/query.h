// The query of a request's target, encoded as a web form: name=value&name=value.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace vesper::net {

// Both are views into the target, and are not decoded.
struct Parameter {
  std::string_view name;
  std::string_view value;
};
std::vector<Parameter> parameters_of(std::string_view target);

// Without `value`, any value counts.
bool has_parameter(std::string_view target, std::string_view name,
                   std::optional<std::string_view> value = {});

// %XX is a byte, and + is a space. Nullopt: a % lacks its two digits.
std::optional<std::string> form_decoded(std::string_view text);

}  // namespace vesper::net
