// Refuses what a shell leaves of an unset variable: `--out "$X"`, `--out=$X` and `--out $X --json`.
// By itself, CLI11 would take the next word for the value in the last two cases, and most commands
// would take an empty value for an option that was not given.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "apps/spelling.h"

namespace vesper::app {

inline constexpr const char* kUnsetVariableHint = "Check for an unset shell variable";

// Call this after all options and commands are added, with the words that will be parsed.
// `may_be_empty` has the names of the arguments and options that check an empty value themselves.
// Throws CLI::ParseError.
inline void refuse_unset_variables(CLI::App& command, const std::vector<std::string>& words,
                                   const std::set<std::string>& may_be_empty) {
  const auto end = std::ranges::find(words, "--");
  const std::string is_empty = std::string("the value is empty. ") + kUnsetVariableHint;
  for (CLI::Option* const option : command.get_options()) {
    if (option->get_expected_min() == 0) continue;
    const std::string name = option->get_name();
    const bool is_named = option->nonpositional();
    if (is_named && std::find(words.begin(), end, name + '=') != end)
      throw CLI::ValidationError(name, is_empty);
    const bool allows_empty = may_be_empty.contains(name);
    const auto check = [&command, is_named, allows_empty, is_empty](const std::string& value) {
      if (value.empty() && !allows_empty) return is_empty;
      const std::string next = value.substr(0, value.find('='));
      if (!is_named || !looks_like_option(next) || command.get_option_no_throw(next) == nullptr)
        return std::string();
      return "the value is missing before " + next + ". " + kUnsetVariableHint;
    };
    option->transform(CLI::Validator(check, ""));  // runs before the other checks
  }
  for (CLI::App* const inner : command.get_subcommands({})) {
    if (std::ranges::contains(words, inner->get_name()))
      refuse_unset_variables(*inner, words, may_be_empty);
  }
}

}  // namespace vesper::app
