// The rule of both tools for a write to standard output that fails, as to a full disk or a closed
// pipe: the command fails, instead of aborting or reporting success. It prints a message, unless
// the reader of a pipe has gone, as `head` does on purpose.
#pragma once

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <functional>
#include <string_view>
#include <system_error>

namespace vesper::app {

// Safe in a signal handler.
inline bool has_reader_gone() {
  pollfd output{STDOUT_FILENO, 0, 0};
  return ::poll(&output, 1, 0) > 0 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

// Returns the exit status of `command`, or `failure` if the command has only failed to write.
inline int run_with_output(std::string_view program, int failure,
                           const std::function<int()>& command) {
  int status = 0;
  try {
    status = command();
  } catch (const std::system_error&) {  // from fmt::print
    if (std::ferror(stdout) == 0) throw;
  }
  const bool is_written = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
  if (is_written || status != 0) return status;
  if (!has_reader_gone()) fmt::print(stderr, "{}: standard output cannot be written\n", program);
  return failure;
}

}  // namespace vesper::app
