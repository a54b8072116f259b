// Counts how often the disk has corrupted or lost a part of the WAL. The leader repairs such a loss
// within a second, so without this count only the log would show that the disk is failing. The
// count is kept in the text file `corruptions` of the data directory, to survive a restart. Runtime
// owns it, and calls it on the event loop's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/node/api/events.h"
#include "net/logger.h"
#include "net/loop/thread_pool.h"

namespace vesper::net {

class CorruptionCount {
 public:
  // Blocking: reads the file.
  CorruptionCount(const std::string& directory, Logger& logger);

  void on_event(const node::NodeEvent& event);

  std::uint64_t count() const { return count_; }
  // Of the last corruption: the time in seconds since 1970, or 0; and the file and offset.
  std::int64_t time() const { return time_; }
  const std::string& where() const { return where_; }

 private:
  void save();

  const std::string file_;
  Logger& logger_;
  std::uint64_t count_ = 0;
  std::int64_t time_ = 0;
  std::string where_;
  bool is_being_repaired_ = false;
  std::optional<ThreadPool> writer_;  // so that the event loop does not block
};

}  // namespace vesper::net
