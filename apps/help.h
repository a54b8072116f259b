// Lays out the text of --help in 100 columns, without any I/O. The script
// apps/packaging/from_help.py parses this layout.
#pragma once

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
};

struct Help {
  std::string description;
  std::string usage;
  std::vector<HelpItem> items;
  std::string footer;
};

// Groups appear in the order of their first items, except that "Options" is the last.
std::string lay_out(const Help& help);

}  // namespace vesper::app
