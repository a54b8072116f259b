#include "apps/help.h"

#include <algorithm>

namespace vesper::app {

namespace {

constexpr std::size_t kColumns = 100;
constexpr std::size_t kTextColumn = 30;

// Wraps `text` and indents each line except the first, which the caller has already indented.
std::string wrapped(std::string text, std::size_t indent) {
  const std::size_t width = kColumns - indent;
  std::string lines;
  while (true) {
    std::size_t end = std::min(text.find('\n'), text.size());
    if (end > width) end = std::min(end, text.rfind(' ', width));
    lines += text.substr(0, end) + '\n';
    if (end == text.size()) return lines;
    lines.append(indent, ' ');
    text.erase(0, end + 1);
  }
}

std::string item_lines(const HelpItem& item) {
  const std::string type = item.type_name();
  std::string head = "  " + item.name;
  if (item.name.starts_with('-') && !type.empty())
    head += type.ends_with("INT") ? " N" : ' ' + type;
  std::string notes = item.allowed_values();
  for (const std::string& note : item.notes) notes += (notes.empty() ? "" : "; ") + note;
  head += head.size() + 2 > kTextColumn ? '\n' + std::string(kTextColumn, ' ')
                                        : std::string(kTextColumn - head.size(), ' ');
  if (notes.empty()) return head + wrapped(item.text, kTextColumn);
  // The notes begin a new line unless all of them fit into the last line of the text.
  const std::string text = wrapped(item.text + " (" + notes + ')', kTextColumn);
  if (text.ends_with('(' + notes + ")\n")) return head + text;
  return head + wrapped(item.text + "\n(" + notes + ')', kTextColumn);
}

}  // namespace

std::string HelpItem::allowed_values() const {
  const std::size_t colon = type.find(':');
  std::string check = colon == std::string::npos ? "" : type.substr(colon + 1);
  if (check == "POSITIVE") return "at least 1";
  std::string values;
  const std::size_t bracket = check.find_first_of("[{");
  if (bracket == std::string::npos) return check;
  for (const char letter : check.substr(bracket + 1, check.find_first_of("]}") - bracket - 1)) {
    values += letter;
    if (letter == ',') values += ' ';
  }
  const std::size_t dash = values.find(" - ");
  return dash == std::string::npos ? values : values.replace(dash, 3, " to ");
}

std::string usage_and_example(const Help& help) {
  std::string text = "Usage: " + help.usage + "\n\nExample:\n";
  for (const std::string& line : help.example) text += "  " + line + '\n';
  return text + '\n';
}

std::string lay_out(const Help& help) {
  std::vector<std::string> groups{"Options"};
  for (const HelpItem& item : help.items) {
    if (std::find(groups.begin(), groups.end(), item.group) == groups.end())
      groups.insert(groups.end() - 1, item.group);
  }
  std::string text = usage_and_example(help) + wrapped(help.description, 0);
  for (const std::string& group : groups) {
    text += '\n' + group + ":\n";
    for (const HelpItem& item : help.items) {
      if (item.group == group) text += item_lines(item);
    }
  }
  return help.footer.empty() ? text : text + '\n' + wrapped(help.footer, 0);
}

}  // namespace vesper::app
