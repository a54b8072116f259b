#include "apps/vesperctl/keys/standard_input.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "apps/vesperctl/commands.h"
#include "core/base/limits.h"
#include "core/base/text.h"
#include "net/json/json.h"

namespace vesper::ctl {

namespace {

constexpr std::string_view kInputName = "standard input";
// An escape takes four bytes of text for one byte of a request.
constexpr std::size_t kInputBytesMax = 4 * limits::kRequestBytesMax;

// Appends the next bytes. Returns false at the end of the input.
Result<bool> read_more(std::string& bytes) {
  std::array<char, 65536> piece{};
  const ssize_t count = ::read(STDIN_FILENO, piece.data(), piece.size());
  if (count < 0) return invalid(fmt::format("{}: {}", kInputName, std::strerror(errno)));
  bytes.append(piece.data(), static_cast<std::size_t>(count));
  if (bytes.size() > kInputBytesMax)
    return invalid(fmt::format("{}: more than {} bytes", kInputName, kInputBytesMax));
  return count > 0;
}

// Whether the input has more bytes, or has ended.
bool await_input(std::chrono::milliseconds patience) {
  if (::isatty(STDIN_FILENO) != 0) return false;
  pollfd input{STDIN_FILENO, POLLIN, 0};
  if (::poll(&input, 1, static_cast<int>(patience.count())) != 0) return true;
  fail("warning: the standard input is still open after the third list, and is not read further");
  return false;
}

Result<std::string> read_transaction_bytes(std::chrono::milliseconds patience) {
  std::string bytes;
  std::size_t blank_lines = 0;
  std::size_t line_start = 0;
  while (blank_lines < std::tuple_size_v<TransactionLists> || await_input(patience)) {
    const Result<bool> has_more = read_more(bytes);
    if (!has_more.ok()) return has_more.error();
    if (!has_more.value()) break;
    for (std::size_t end = 0; (end = bytes.find('\n', line_start)) != std::string::npos;
         line_start = end + 1) {
      if (trim_blanks(std::string_view(bytes).substr(line_start, end - line_start)).empty())
        ++blank_lines;
    }
  }
  return bytes;
}

// Whether the calling shell may be reading its script, or the lines of a loop, from the same input:
// a file that is partly read, or a pipe that bash has too. For dash, a shared pipe proves nothing,
// because dash also holds a command's here-document.
bool is_input_of_shell() {
  struct stat own {};
  if (::fstat(STDIN_FILENO, &own) != 0) return false;
  if (S_ISREG(own.st_mode)) return ::lseek(STDIN_FILENO, 0, SEEK_CUR) > 0;
  const std::filesystem::path parent = fmt::format("/proc/{}", ::getppid());
  std::error_code ignored;
  struct stat of_parent {};
  return S_ISFIFO(own.st_mode) &&
         std::filesystem::read_symlink(parent / "exe", ignored).filename() == "bash" &&
         ::stat((parent / "fd/0").c_str(), &of_parent) == 0 && own.st_dev == of_parent.st_dev &&
         own.st_ino == of_parent.st_ino;
}

}  // namespace

bool has_own_input() {
  int waiting = 0;
  return ::isatty(STDIN_FILENO) == 0 && ::ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 &&
         waiting > 0 && !is_input_of_shell();
}

Result<std::string> read_value_from_input() {
  if (is_input_of_shell()) {
    return invalid(
        "VALUE is missing: check for an unset shell variable. The standard input is that of the "
        "calling shell, and may be a script or a list. To store it, write: cat | vesperctl put "
        "KEY");
  }
  std::string bytes;
  for (bool goes_on = ::isatty(STDIN_FILENO) == 0; goes_on;) {
    const Result<bool> has_more = read_more(bytes);
    if (!has_more.ok()) return has_more.error();
    goes_on = has_more.value();
  }
  if (bytes.empty())
    return invalid("VALUE is missing: give it after KEY, or pipe it to the standard input");
  if (!net::is_utf8(bytes)) return invalid("the standard input is not UTF-8, which JSON requires");
  return bytes;
}

Result<TransactionLists> read_lists_from_input(std::chrono::milliseconds patience) {
  const Result<std::string> read = read_transaction_bytes(patience);
  if (!read.ok()) return read.error();
  const std::string& bytes = read.value();
  if (bytes.empty()) return invalid("the standard input is empty; see vesperctl txn --help");
  // Among other line ends, a lone CR is a part of a value, and must not begin another operation.
  const std::vector<std::string> raw_lines = split_exactly(bytes, '\n');
  for (std::size_t i = 0; raw_lines.size() > 1 && i < raw_lines.size(); ++i) {
    if (trim_blanks(raw_lines[i]).contains('\r')) {
      return error_in_line(kInputName, i + 1,
                           "a carriage return within the line: write \\r in double quotes");
    }
  }
  const Result<std::string> decoded = decode_text(kInputName, bytes);
  if (!decoded.ok()) return decoded.error();
  const auto lines = decode_lines(kInputName, decoded.value());
  if (!lines.ok()) return lines.error();
  TransactionLists lists;
  std::size_t items = 0;
  for (const auto& [number, text] : lines.value()) {
    const std::size_t blank_lines = number - ++items;
    if (blank_lines >= lists.size()) {
      return error_in_line(kInputName, number,
                           "a fourth list: write only one empty line after each list");
    }
    lists[blank_lines].push_back(text);
  }
  const auto whole_lines = static_cast<std::size_t>(std::ranges::count(decoded.value(), '\n'));
  if (whole_lines < items + lists.size()) {
    return error_in_line(kInputName, whole_lines + 1,
                         "the input ends early, so nothing was sent. Check the program that writes "
                         "it, and put an empty line after each of the three lists");
  }
  if (items == 0) return invalid("the standard input has only empty lines, so nothing was sent");
  // An empty line in the place of a condition moves the operations into the list for a failure.
  if (lists.front().empty() && !lists.back().empty()) {
    return invalid(
        "the standard input has no condition, so its third list could never run. Look for a "
        "missing condition, or a surplus empty line");
  }
  return lists;
}

}  // namespace vesper::ctl
