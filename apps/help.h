// Lays out the text of --help in 100 columns, without any I/O. The script
// apps/packaging/from_help.py parses this layout.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace vesper::app {

// An argument, an option or a command.
struct HelpItem {
  std::string group;  // the section's title; the title of a list of commands ends with "commands"
  std::string name;
  std::string text;
  std::string type;                // as CLI11 describes it, such as "UINT:INT in [1 - 64]"
  std::vector<std::string> notes;  // such as "default: 5"

  std::string type_name() const { return type.substr(0, type.find(':')); }
  // Such as "1 to 64", "at least 1" or "a, b". Empty if the type has no check.
  std::string allowed_values() const;
};

// The example of each page, by the command's full name, such as "vesperctl member add". An example
// is a list of lines for a shell. tests/cluster/help_test.py runs them.
using Examples = std::map<std::string, std::vector<std::string>>;

struct Help {
  std::string description;
  std::string usage;
  std::vector<std::string> example;
  std::vector<HelpItem> items;
  std::string footer;
};

// The beginning of every page.
std::string usage_and_example(const Help& help);

// Groups appear in the order of their first items, except that "Options" is the last.
std::string lay_out(const Help& help);

}  // namespace vesper::app
