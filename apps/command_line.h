// Checks that all three programs add to CLI11. It would read 0100 as 64, an empty number as 0, and
// `--flag=`, which an unset variable leaves, as true.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <string>
#include <vector>

namespace vesper::app {

// Empty, or why this whole number could be misread.
inline std::string check_whole_number(const std::string& text) {
  const std::size_t first = text.find_first_not_of(" +-");
  if (first == std::string::npos) return "needs a number";
  const std::size_t digit = text.find_first_not_of('0', first);
  if (digit == first || digit == std::string::npos) return {};
  const bool is_hexadecimal = text[digit] == 'x' || text[digit] == 'X';
  const bool is_same_in_octal = digit + 1 == text.size() && text[digit] < '8';
  if (is_hexadecimal || is_same_in_octal) return {};
  return text + " could be octal: write a decimal number without the leading zero";
}

// Call it after all options and commands are added, with the words that will be parsed.
// Throws CLI::ParseError.
inline void refuse_ambiguous_values(CLI::App& app, const std::vector<std::string>& words) {
  const auto end = std::find(words.begin(), words.end(), "--");
  for (CLI::Option* const option : app.get_options()) {
    const std::string type = option->get_type_name();
    if (option->get_expected_min() == 0) {
      if (std::find(words.begin(), end, option->get_name() + '=') != end)
        throw CLI::ValidationError(option->get_name(), "needs true or false after the =");
    } else if (type.starts_with("INT") || type.starts_with("UINT")) {
      option->transform(CLI::Validator(check_whole_number, ""));  // runs before the other checks
    }
  }
  for (CLI::App* const command : app.get_subcommands({})) refuse_ambiguous_values(*command, words);
}

}  // namespace vesper::app
