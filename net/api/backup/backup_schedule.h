// Serves GET and POST /backup-schedule, which say when the last scheduled backup succeeded, and how
// soon the next is due. The schedule is not replicated, so the backup job posts it to each member.
// The member saves the schedule in a text file in its data directory, so that the alert about an
// overdue backup survives a restart. Router owns BackupSchedule, and calls it on the event loop's
// thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/result.h"
#include "net/http/message.h"
#include "net/loop/thread_pool.h"

namespace vesper::net {
class Runtime;
}

namespace vesper::net::api {

class BackupSchedule {
 public:
  static constexpr const char* kPath = "/backup-schedule";

  // Blocking: reads the file. With an empty `directory`, the schedule stays in memory.
  BackupSchedule(Runtime& runtime, const std::string& directory);

  // Returns the interval in the query of a POST, in seconds. Errors: kInvalid.
  Result<std::uint32_t> parse_interval(std::string_view target) const;
  // Records that a backup has just succeeded. An interval of 0 ends the schedule.
  void record(std::uint32_t interval_seconds);
  HttpReply reply() const;

 private:
  void save(const std::string& text) const;

  Runtime& runtime_;
  const std::string file_;
  std::optional<ThreadPool> writer_;  // runs save(), so that the event loop does not block
};

}  // namespace vesper::net::api
