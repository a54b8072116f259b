// Watches the path of a data directory whose files have vanished, and decides whether the node's
// files that reappear there are complete or outdated. Beside outdated files, ReturnedFiles writes a
// note (last_writes.h) that keeps a node from starting on them. All calls block, so PosixDisk makes
// them on the background lane.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "net/disk/file_version.h"
#include "net/disk/last_writes.h"

namespace vesper::net {

class ReturnedFiles {
 public:
  // kUnknown: no files of this node are there, they still change, or nothing proves them complete.
  enum class State : std::uint8_t { kUnknown, kComplete, kOutdated };
  struct Verdict {
    State state = State::kUnknown;
    std::string message = {};  // for the log; empty with kUnknown
  };

  explicit ReturnedFiles(std::string path) : path_(std::move(path)) {}

  // Call it at intervals. It judges files only once they are as at the call before, because the
  // note would disturb a move or a deletion that is still running.
  const Verdict& look(const LastWrites& writes);
  // The process has no time left to read the files, so the next start judges them by the note.
  void before_exit(const LastWrites& writes) const;

 private:
  using Sight = std::pair<std::string, std::vector<FileVersion>>;
  Sight sight_of(const LastWrites& writes) const;
  bool is_own(const LastWrites& writes) const;
  Verdict judge(const LastWrites& writes) const;

  const std::string path_;
  Sight seen_;
  Verdict verdict_;  // on seen_
};

// For /status. Empty: kUnknown.
const char* status_word(ReturnedFiles::State state);

}  // namespace vesper::net
