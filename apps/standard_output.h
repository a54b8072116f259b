// The rule of both tools for a write to standard output that fails, as to a full disk or a closed
// pipe: the command fails with a message, instead of aborting or reporting success.
#pragma once

#include <fmt/format.h>

#include <cstdio>
#include <functional>
#include <string_view>
#include <system_error>

namespace vesper::app {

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
  fmt::print(stderr, "{}: standard output cannot be written\n", program);
  return failure;
}

}  // namespace vesper::app
