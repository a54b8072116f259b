// Watches the path of a data directory whose files have vanished, and decides whether the node's
// files that reappear there are complete or outdated. If the files are outdated, ReturnedFiles
// writes a note (last_writes.h) into their directory, which keeps a node from starting on them. All
// calls block, so PosixDisk makes them in its background queue.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "net/disk/file_version.h"
#include "net/disk/last_writes.h"

namespace vesper::net {

class ReturnedFiles {
 public:
  // kUnknown: this node's files are absent, are still changing, or cannot be proved complete.
  enum class State : std::uint8_t { kUnknown, kComplete, kOutdated };
  struct Verdict {
    State state = State::kUnknown;
    std::string message = {};  // for the log; empty with kUnknown
  };

  explicit ReturnedFiles(std::string path) : path_(std::move(path)) {}

  // Call look() periodically. It judges the files only if they are unchanged since the previous
  // call, because writing the note would disturb a move or a deletion that is still running.
  const Verdict& look(const LastWrites& writes);
  // Writes the note, unless the files are known to be complete. An exiting process has no time to
  // read the files, so the next start checks them against the note.
  void before_exit(const LastWrites& writes) const;

 private:
  using Sight = std::pair<std::string, std::vector<FileVersion>>;
  Sight sight_of(const LastWrites& writes) const;
  bool is_own(const LastWrites& writes) const;
  Verdict judge(const LastWrites& writes) const;

  const std::string path_;
  Sight seen_;
  Verdict verdict_;  // the verdict on the files as they were in seen_
};

// The state's name for /status; an empty string for kUnknown.
const char* status_word(ReturnedFiles::State state);

}  // namespace vesper::net
