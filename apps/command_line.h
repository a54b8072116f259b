// What all three programs add to CLI11: the layout of --help, error messages in plain sentences,
// and stricter values. By itself, CLI11 would read 0100 as 64, an empty number as 0, and `--flag=`
// as true. A shell produces `--flag=` from `--flag=$X` if X is unset.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <set>
#include <string>
#include <vector>

#include "apps/help.h"
#include "apps/plain_error.h"
#include "apps/spelling.h"
#include "core/base/text.h"

namespace vesper::app {

// Returns why the whole number in `text` could be misread, or an empty string if it is unambiguous.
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

// Makes `app` refuse `--flag=`, empty numbers, and numbers that could be octal. Call this after all
// options and commands are added, with the words that will be parsed. Throws CLI::ParseError.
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

// Lists these options, or these commands, under one title in --help.
inline void group(CLI::App& app, const char* title, std::initializer_list<const char*> names) {
  for (const char* const name : names) {
    if (name[0] == '-') {
      app.get_option(name)->group(title);
    } else {
      app.get_subcommand(name)->group(title);
    }
  }
}

// The innermost subcommand that the command line names. This also works after a parse error.
inline CLI::App& chosen_command(CLI::App& app) {
  return app.get_subcommands().empty() ? app : chosen_command(*app.get_subcommands().front());
}

inline std::string full_name(const CLI::App& command) {
  const CLI::App* const parent = command.get_parent();
  return (parent == nullptr ? "" : full_name(*parent) + ' ') + command.get_name();
}

inline HelpItem help_item(const CLI::App& command, const CLI::Option& option) {
  HelpItem item{.group = option.get_positional() ? "Arguments" : option.get_group(),
                .name = option.get_name(option.get_positional(), option.nonpositional()),
                .text = option.get_description()};
  if (option.get_expected_min() > 0) item.type = option.get_type_name();
  if (option.get_required() && option.nonpositional()) item.notes.emplace_back("required");
  if (!item.type.empty() && !option.get_default_str().empty())
    item.notes.push_back("default: " + option.get_default_str());
  const auto add_note = [&](const char* verb, const std::set<CLI::Option*>& others) {
    std::string note;
    for (const CLI::Option* const each : command.get_options()) {  // the set has no stable order
      if (std::find(others.begin(), others.end(), each) != others.end())
        note += (note.empty() ? verb : ", ") + each->get_name();
    }
    if (!note.empty()) item.notes.push_back(note);
  };
  add_note("needs ", option.get_needs());
  add_note("excludes ", option.get_excludes());
  return item;
}

// A list of commands shows the first sentence of each description, which must fit into one line.
inline Help help_of(const CLI::App& command, const Examples& examples = {}) {
  Help help{.description = command.get_description(),
            .usage = full_name(command) + " [OPTIONS]",
            .footer = command.get_footer()};
  if (const auto found = examples.find(full_name(command)); found != examples.end())
    help.example = found->second;
  for (const CLI::Option* const option : command.get_options()) {
    help.items.push_back(help_item(command, *option));
    if (option->get_positional()) {
      help.usage += ' ' + CLI::Formatter().make_option_usage(option);
    } else if (option->get_required()) {
      help.usage += ' ' + option->get_name() + ' ' + option->get_type_name();
    }
  }
  for (const CLI::App* const each : command.get_subcommands({})) {
    const std::string text = each->get_description();
    help.items.push_back({each->get_group(), each->get_name(), text.substr(0, text.find(". "))});
  }
  if (command.get_require_subcommand_min() > 0) help.usage += " COMMAND";
  return help;
}

// Returns a message about the first unknown command or option, or an empty string if there is none.
inline std::string find_mistyped(const CLI::App& command, const MisplacedOptions& misplaced) {
  std::vector<std::string> options;
  for (const CLI::Option* const each : command.get_options()) {
    if (each->nonpositional()) options.push_back(each->get_name());
  }
  for (const std::string& word : command.remaining()) {
    if (word == "--") break;
    if (looks_like_option(word)) return unknown_option(word, options, misplaced);
    if (command.get_require_subcommand_min() == 0) continue;
    std::vector<std::string> known;
    for (const CLI::App* const each : command.get_subcommands({}))
      known.push_back(each->get_name());
    known.insert(known.end(), options.begin(), options.end());  // for "help" and "version"
    // Other stores call a put `set`, whose spelling is nearer to `get`.
    const std::string meant = word == "set" && std::ranges::count(known, "put") > 0 ? "put" : word;
    return "unknown command '" + escape_unprintable(word) + "'" + suggestion(meant, known);
  }
  const std::vector<CLI::App*> inner = command.get_subcommands();
  return inner.empty() ? "" : find_mistyped(*inner.front(), misplaced);
}

// `help COMMAND` means `COMMAND --help`. Further words are dropped, so that none can be executed.
inline void turn_help_into_option(const CLI::App& app, std::vector<std::string>& words) {
  if (words.empty() || words[0] != "help") return;
  words.erase(words.begin());
  auto word = words.begin();
  for (const CLI::App* command = &app; word != words.end(); ++word) {
    const auto named =
        command->get_subcommands([&](const CLI::App* each) { return each->get_name() == *word; });
    if (named.empty()) break;
    command = named.front();
  }
  words.erase(word, words.end());
  words.emplace_back("--help");
}

inline std::string explain(CLI::App& app, const CLI::ParseError& error) {
  std::vector<std::string> extra = app.remaining(true);
  std::erase(extra, "--");
  if (dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr && !extra.empty())
    return "'" + extra.front() + "' is an unexpected argument; remove it";
  return plain_error(error.what(), help_of(chosen_command(app)));
}

// Prints the help, the version or the error that ended the parsing. Returns the exit status, 0 or
// 2. If a word is mistyped, a message about that word is printed instead of CLI11's error, because
// CLI11 usually reports only a consequence of the typo.
inline int report_parsing(CLI::App& app, const CLI::ParseError& error, const Examples& examples,
                          const MisplacedOptions& misplaced = {}) {
  const CLI::App& command = chosen_command(app);
  const std::string mistyped = find_mistyped(app, misplaced);
  if (error.get_exit_code() == 0) {
    const bool is_help = error.get_name() == "CallForHelp";
    std::cout << (is_help ? lay_out(help_of(command, examples)) : error.what() + std::string("\n"));
    if (!mistyped.empty()) std::cerr << app.get_name() << ": " << mistyped << '\n';
    return 0;
  }
  if (mistyped.empty() && error.get_name() == "RequiredError" &&
      command.get_require_subcommand_min() > 0) {
    std::cerr << lay_out(help_of(command, examples)) << '\n'
              << full_name(command) << ": name a command\n";
    return 2;
  }
  const CLI::App& meant = app.remaining_size() > 0 ? app : command;
  std::cerr << app.get_name() << ": "
            << (mistyped.empty() ? escape_unprintable(explain(app, error)) : mistyped)
            << "\nUsage: " << help_of(meant).usage << "\nSee " << full_name(meant) << " --help.\n";
  return 2;
}

}  // namespace vesper::app
