// Runs the user's command, and ensures that it leaves no processes behind. An intermediate process,
// the keeper, starts the command and adopts orphaned descendants. The keeper kills all descendants
// when the command or vesper-sim ends, even if vesper-sim is killed by SIGKILL.
#pragma once

#include <poll.h>
#include <sys/types.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "net/loop/file_descriptor.h"

namespace vesper::app {

// Both ends of a socket to a child process. Each becomes readable when the other is closed.
struct Channel {
  Channel();
  net::FileDescriptor parent;
  net::FileDescriptor child;
};

// Appends the available input to `text`, without blocking. Returns false at the end of the input.
bool read_some(int file, std::string& text);

class Program {
 public:
  // A value of nullopt unsets the environment variable.
  using Variables = std::map<std::string, std::optional<std::string>>;
  struct End {
    int start_error = 0;  // an errno
    int wait_status = 0;
  };

  // Starts the command `words`, with an empty standard input. Requires: `words` is not empty.
  Program(const std::vector<std::string>& words, const Variables& variables);
  ~Program() { stop(); }

  void add_files(std::vector<pollfd>& polled) const;
  // The next part of the command's standard output and error, without waiting.
  std::string read();
  bool has_ended() const;
  // Sends SIGTERM, later SIGKILL, and waits until all of the command's processes are gone.
  End stop();

 private:
  Channel channel_;
  net::FileDescriptor output_;
  pid_t keeper_ = -1;
  End end_;
};

}  // namespace vesper::app
