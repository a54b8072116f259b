#include "apps/vesperctl/doctor/layout.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>

namespace vesper::ctl {

namespace {

bool begins_branch(std::string_view word) {
  constexpr std::array kFirstWords{"If", "Or", "Otherwise", "Unless", "To", "Before", "Instead,"};
  return std::ranges::count(kFirstWords, word) > 0;
}

// The length of the command with which `text` begins, or 0. A command ends with its clause. The
// dots of "DIR..." belong to it.
std::size_t length_of_command(std::string_view text) {
  constexpr std::array kPrograms{"vesperctl ", "vesperd ", "etcdctl ", "etcdutl "};
  if (std::ranges::none_of(kPrograms, [&](const char* name) { return text.starts_with(name); }))
    return 0;
  for (std::size_t at = 1; at < text.size(); ++at) {
    const bool ends_word = at + 1 == text.size() || text[at + 1] == ' ';
    if (ends_word && (text[at] == ',' || (text[at] == '.' && text[at - 1] != '.'))) return at;
  }
  return text.size();
}

}  // namespace

std::size_t width_of_terminal() {
  constexpr std::size_t kUsualWidth = 80;
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0) return 0;
  return size.ws_col == 0 ? kUsualWidth : size.ws_col;
}

std::string lay_out_paragraph(std::string_view label, std::string_view text, std::size_t width) {
  std::string lines(label);
  if (width == 0) return lines.append(text);
  std::size_t column = label.size();
  const auto break_line = [&] {
    lines += '\n' + std::string(label.size(), ' ');
    column = label.size();
  };
  char last = ' ';  // of the word before; '\n' after a command
  while (!text.empty()) {
    const std::size_t command = last == ':' ? length_of_command(text) : 0;
    const std::string_view word = text.substr(0, command > 0 ? command : text.find(' '));
    const bool starts_line = command > 0 || last == '\n' || (last == '.' && begins_branch(word));
    if (column > label.size()) {
      if (starts_line || column + 1 + word.size() > width) {
        break_line();
      } else {
        lines += ' ';
        ++column;
      }
    }
    lines.append(command > 0 ? "  " : "").append(word);
    column += word.size();
    last = command > 0 ? '\n' : word.empty() ? last : word.back();
    // A command also loses the punctuation behind it.
    text.remove_prefix(std::min(text.size(), word.size() + (command > 0 ? 2 : 1)));
  }
  return lines;
}

}  // namespace vesper::ctl
