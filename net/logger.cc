#include "net/logger.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <utility>

#include "net/json/json.h"

namespace vesper::net {

namespace {

constexpr std::size_t kQueueBytes = 256 * 1024;
constexpr std::size_t kRecentLines = 40;
// The longest wait of write_out().
constexpr std::chrono::milliseconds kPatience{200};

const char* level_name(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return "debug";
    case LogLevel::kInfo:
      return "info";
    case LogLevel::kWarning:
      return "warning";
    case LogLevel::kError:
      return "error";
    case LogLevel::kOff:
      return "off";
  }
  VESPER_UNREACHABLE();
}

std::string role_text(const node::NodeView& view) {
  std::string text = node::role_name(view.role);
  if (view.role == node::Role::kLeader) return text;
  return text + (view.leader ? fmt::format(", leader n{}", view.leader->value()) : ", no leader");
}

struct EventLine {
  const char* kind;
  LogLevel level;
  const char* begins;  // a format
};
// In the order of node::EventBody.
constexpr EventLine kEventLines[] = {
    {"waiting", LogLevel::kInfo, "waiting "},
    {"formed", LogLevel::kInfo, "cluster {cluster:016x} formed: "},
    {"recovered", LogLevel::kInfo, "recovered: "},
    {"role", LogLevel::kInfo, "{role}: "},
    {"hands_over", LogLevel::kInfo, "leadership transfer "},
    {"hand_over_failed", LogLevel::kInfo, "leadership transfer "},
    {"members", LogLevel::kInfo, "members of entry {configuration}: "},
    {"snapshot", LogLevel::kInfo, "{cause}: has a snapshot "},
    {"state_differs", LogLevel::kError, "STATE DIFFERS from that of "},
    {"in_doubt", LogLevel::kWarning, "in doubt about its log: "},
    {"doubt_over", LogLevel::kWarning, "in doubt about its log: "},
    {"ignored", LogLevel::kWarning, "ignored: "},
    {"stopped", LogLevel::kError, "stopped: "},
    {"disk_full", LogLevel::kWarning, "the disk "},
    {"disk_has_room", LogLevel::kWarning, "the disk "},
    {"compaction", LogLevel::kInfo, "compacts "},
    {"refuses", LogLevel::kInfo, "refuses "},
    {"replacement", LogLevel::kWarning, "the automatic replacement "},
    {"paused", LogLevel::kWarning, "this node did not run "}};
static_assert(std::size(kEventLines) == std::variant_size_v<node::EventBody::variant>);

// Ignores errors: there is nowhere to report them.
void write_whole(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(STDERR_FILENO, bytes.data(), bytes.size());
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
    if (written >= 0 || errno == EINTR) continue;
    // Another process that shares standard error may have made it non-blocking.
    pollfd room{STDERR_FILENO, POLLOUT, 0};
    if (errno != EAGAIN || ::poll(&room, 1, -1) < 0) return;
  }
}

// A path, or what a stranger has sent, need not be UTF-8.
std::string escaped_for_log(std::string_view text) {
  std::string escaped;
  append_json_escaped(text, escaped);
  return escaped;
}

// All of a line that comes before its message.
struct LineHead {
  LogLevel level;
  std::int64_t node;  // -1: not known
  Term term;
  Index index;
  std::string_view kind;
  std::chrono::system_clock::time_point time = std::chrono::system_clock::now();
};

// gmtime_r() would take a lock.
void append_log_time(std::chrono::system_clock::time_point time, fmt::appender out) {
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(std::chrono::floor<std::chrono::milliseconds>(time - day));
  fmt::format_to(out, "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", int{date.year()},
                 unsigned{date.month()}, unsigned{date.day()}, clock.hours().count(),
                 clock.minutes().count(), clock.seconds().count(), clock.subseconds().count());
}

// Without the end of the line. A short one stays on the stack.
fmt::memory_buffer format_line(LogFormat format, const LineHead& head, std::string_view message) {
  const bool is_json = format == LogFormat::kJson;
  fmt::memory_buffer line;
  const fmt::appender out(line);
  if (is_json) line.append(std::string_view(R"({"time":")"));
  append_log_time(head.time, out);
  const fmt::format_int id(head.node);
  if (is_json) {
    fmt::format_to(out,
                   R"(","level":"{}","node":{},"term":{},"index":{},"event":"{}","message":"{}"}})",
                   level_name(head.level), head.node < 0 ? "null" : id.c_str(), head.term.value(),
                   head.index.value(), head.kind, message);
  } else {
    fmt::format_to(out, " {} n{} term {} index {}: {}", level_name(head.level),
                   head.node < 0 ? "?" : id.c_str(), head.term.value(), head.index.value(),
                   message);
  }
  return line;
}

}  // namespace

std::string format_time(std::chrono::system_clock::time_point time) {
  fmt::memory_buffer text;
  append_log_time(time, fmt::appender(text));
  return fmt::to_string(text);
}

Logger::Logger(std::optional<NodeId> node, LogLevel level, LogFormat format)
    : node_(node ? std::int64_t{node->value()} : -1),
      level_(level),
      format_(format),
      queue_(std::make_shared<Queue>()) {
  if (level_ != LogLevel::kOff) writer_ = std::thread([queue = queue_] { write_lines(*queue); });
}

Logger::~Logger() {
  if (!writer_.joinable()) return;
  write_out();
  const std::lock_guard lock(queue_->mutex);
  queue_->is_closed = true;
  queue_->changed.notify_all();
  writer_.detach();  // it may hang
}

void Logger::write_lines(Queue& queue) {
  std::unique_lock lock(queue.mutex);
  std::string lines;
  while (true) {
    queue.changed.wait(lock, [&queue] { return queue.is_closed || !queue.lines.empty(); });
    if (queue.lines.empty()) return;
    lines.clear();
    lines.swap(queue.lines);
    queue.is_writing = true;
    lock.unlock();
    write_whole(lines);
    lock.lock();
    queue.is_writing = false;
    queue.changed.notify_all();
  }
}

void Logger::write_out() {
  std::unique_lock lock(queue_->mutex);
  queue_->changed.wait_for(lock, kPatience,
                           [this] { return queue_->lines.empty() && !queue_->is_writing; });
}

void Logger::line(LogLevel level, std::string_view text, std::string_view kind,
                  LogReaders readers) {
  if (level < level_) return;
  const LineHead head{level, node_, term_, last_, kind};
  const bool is_json = format_ == LogFormat::kJson;
  const std::string json =
      fmt::to_string(format_line(LogFormat::kJson, head, escaped_for_log(text)));
  const std::string line = is_json ? json : fmt::to_string(format_line(format_, head, text));
  const std::lock_guard lock(queue_->mutex);
  if (readers == LogReaders::kUsers) queue_->recent.push_back(json);
  if (queue_->recent.size() > kRecentLines) queue_->recent.pop_front();
  // Debug lines leave room for the others.
  if (queue_->lines.size() + line.size() > kQueueBytes / (level == LogLevel::kDebug ? 2 : 1)) {
    ++queue_->lost;
    return;
  }
  if (const std::size_t lost = std::exchange(queue_->lost, 0); lost > 0) {
    const std::string gap =
        fmt::format("{} log lines are missing here: nothing read standard error in time", lost);
    const LineHead warning{LogLevel::kWarning, head.node, term_, last_, "lines_missing", head.time};
    queue_->lines += (is_json ? fmt::to_string(format_line(format_, warning, gap)) : gap) + '\n';
  }
  queue_->lines += line + '\n';
  queue_->changed.notify_all();
}

void Logger::write_directly(LogLevel level, std::string_view text) const {
  if (level < level_) return;
  fmt::memory_buffer line = format_line(format_, {level, node_, term_, last_, "note"}, text);
  line.push_back('\n');
  write_whole({line.data(), line.size()});
}

std::string Logger::recent() const {
  const std::lock_guard lock(queue_->mutex);
  return fmt::format("[{}]", fmt::join(queue_->recent, ","));
}

void Logger::event(const node::NodeEvent& event) {
  const node::NodeView& view = event.view;
  const auto [kind, level, begins] = kEventLines[event.body.index()];
  const auto* const snapshot = std::get_if<node::HasSnapshot>(&event.body);
  const std::string begun = fmt::format(
      fmt::runtime(begins), fmt::arg("cluster", view.cluster.value()),
      fmt::arg("role", role_text(view)), fmt::arg("configuration", view.configuration.value()),
      fmt::arg("cause", snapshot ? describe(snapshot->why) : ""));
  set_position(view.term, view.last);
  line(level, begun + node::describe(event.body), kind);
}

}  // namespace vesper::net
