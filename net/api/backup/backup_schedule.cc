#include "net/api/backup/backup_schedule.h"

#include <fmt/format.h>

#include <ctime>
#include <sstream>
#include <system_error>

#include "core/base/text.h"
#include "net/disk/input_file.h"
#include "net/disk/text_file.h"
#include "net/http/query.h"
#include "net/json/json.h"
#include "net/runtime.h"

namespace vesper::net::api {

namespace {

constexpr std::string_view kScheduleHead = "backup schedule, format version 1";

}  // namespace

BackupSchedule::BackupSchedule(Runtime& runtime, const std::string& directory)
    : runtime_(runtime), file_(directory.empty() ? "" : directory + "/backup-schedule") {
  if (file_.empty() || ::access(file_.c_str(), F_OK) != 0) return;
  const auto text = read_input_file(file_);
  std::istringstream in(text.ok() ? text.value() : "");
  std::string head;
  Vitals::LastBackup last;
  std::getline(in, head) >> last.time >> last.interval_seconds;
  if (in && head == kScheduleHead && last.time > 0) {
    runtime_.vitals().last_backup = last;
  } else {
    runtime_.logger().line(LogLevel::kWarning,
                           file_ + " is unreadable. The next scheduled backup replaces the file");
  }
}

Result<std::uint32_t> BackupSchedule::parse_interval(std::string_view target) const {
  const std::string cluster = hash_digits(runtime_.view().cluster.value());
  std::optional<std::uint32_t> seconds;
  for (const auto& [name, value] : parameters_of(target)) {
    if (name == "interval") seconds = parse_integer<std::uint32_t>(value);
    if (name == "cluster" && value != cluster)
      return Error{ErrorCode::kInvalid, "this node belongs to another cluster: " + cluster};
  }
  if (seconds) return *seconds;
  return Error{ErrorCode::kInvalid, "the query needs interval=<seconds until the next backup>"};
}

void BackupSchedule::record(std::uint32_t interval_seconds) {
  const std::int64_t now = std::time(nullptr);
  runtime_.vitals().last_backup = {.time = now, .interval_seconds = interval_seconds};
  // A directory whose files have vanished must stay empty, so that a restore can use it.
  if (file_.empty() || runtime_.is_stranded()) return;
  try {
    if (!writer_) writer_.emplace(std::size_t{1});
  } catch (const std::system_error&) {
    return runtime_.logger().line(LogLevel::kWarning,
                                  "cannot start a thread to save the time of the last backup");
  }
  const std::string text = fmt::format("{}\n{} {}\n", kScheduleHead, now, interval_seconds);
  writer_->post([this, text] { save(text); });
}

void BackupSchedule::save(const std::string& text) const {
  const Status saved = replace_text_file(file_, text);
  if (saved.ok()) return;
  runtime_.logger().line(LogLevel::kWarning,
                         "cannot save the time of the last backup: " + saved.error().message);
}

HttpReply BackupSchedule::reply() const {
  const Vitals::LastBackup& last = runtime_.vitals().last_backup;
  std::optional<std::int64_t> age;
  if (last.time != 0) age = std::max<std::int64_t>(0, std::time(nullptr) - last.time);
  JsonBody json("success");
  return {.body = json.add("age", age).add("interval", last.interval_seconds).finish()};
}

}  // namespace vesper::net::api
