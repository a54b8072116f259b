#include "net/log/audit_log.h"

#include <fmt/format.h>

#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <cstring>
#include <mutex>
#include <utility>

#include "net/log/line_file.h"
#include "net/logger.h"

namespace vesper::net {

struct AuditLog::Writer {
  // The writer batches lines for this long, so that a request causes no wake-up or write of its
  // own.
  static constexpr std::chrono::milliseconds kPause{10};
  static constexpr std::chrono::milliseconds kRetry{250};
  static constexpr std::chrono::milliseconds kClosingTime{150};
  enum class State : std::uint8_t { kOpen, kClosing, kClosed };
  using Lock = std::unique_lock<std::mutex>;

  explicit Writer(const std::string& path) : file(path) {}

  static std::uint64_t count_lines(std::string_view text) {
    std::uint64_t count = 0;
    for (std::size_t at = text.find('\n'); at != text.npos; at = text.find('\n', at + 1)) ++count;
    return count;
  }

  void run() {
    sigset_t all;  // SIGPIPE or SIGXFSZ would end the process
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    std::string batch;
    const auto has_work = [this] {
      return !queue.empty() || overflow > 0 || state != State::kOpen;
    };
    for (Lock lock(mutex); state != State::kClosed; pause(lock)) {
      gap > 0 ? void(changed.wait_for(lock, kRetry, has_work)) : changed.wait(lock, has_work);
      const bool is_last = state != State::kOpen;
      batch.clear();
      batch.swap(queue);
      write_batch(batch, std::exchange(overflow, 0), lock);
      if (is_last) break;
    }
    const Lock lock(mutex);
    state = State::kClosed;
    changed.notify_all();
  }

  void write_batch(std::string_view lines, std::uint64_t dropped_after, Lock& lock) {
    for (bool works = write_gap(lock); works && !lines.empty();) {
      const std::string_view before = lines;
      works = write_some(lines, lock);
      pending -= count_lines(before.substr(0, before.size() - lines.size()));
    }
    const std::uint64_t failed = count_lines(lines);
    pending -= failed;
    dropped += failed;
    gap += failed + dropped_after;
    if (failed == 0) write_gap(lock);
  }

  bool write_gap(Lock& lock) {
    if (gap == 0) return true;
    const std::string line = fmt::format(R"({{"time":"{}","dropped":{}}})",
                                         format_time(std::chrono::system_clock::now()), gap) +
                             '\n';
    for (std::string_view rest = line; !rest.empty();)
      if (!write_some(rest, lock)) return false;
    gap = 0;
    return true;
  }

  // Writes some of `lines`, and removes them. Returns false if the rest cannot be written.
  bool write_some(std::string_view& lines, Lock& lock) {
    if (state == State::kClosed) return false;
    lock.unlock();
    const int result = file.write(lines);
    lock.lock();
    if (result == EAGAIN) pause(lock);
    if (result == 0 || result == EAGAIN) return true;
    error = result;
    return false;
  }

  static void pause(Lock& lock) {
    lock.unlock();
    std::this_thread::sleep_for(kPause);
    lock.lock();
  }

  LineFile file;
  std::mutex mutex;  // guards all that follows
  std::condition_variable changed;
  State state = State::kOpen;
  std::string queue;
  std::uint64_t pending = 0;   // lines that are neither written nor dropped
  std::uint64_t overflow = 0;  // lines dropped since the last line was queued
  std::uint64_t gap = 0;       // dropped lines that the file does not report yet
  std::uint64_t dropped = 0;
  int error = 0;  // the cause of the most recent drop: an errno, or 0 for a full queue
};

AuditLog::AuditLog(std::string path, std::size_t queue_bytes)
    : path_(std::move(path)), queue_bytes_(queue_bytes), writer_(std::make_shared<Writer>(path_)) {}

Status AuditLog::start() {
  const int error = writer_->file.open();
  if (error != 0 && error != EAGAIN && error != ENOSPC && error != EDQUOT) {
    return Error{ErrorCode::kIo, "--audit-log: cannot open " + path_ + ": " + std::strerror(error) +
                                     "; name a file in a folder that this process may write to"};
  }
  thread_ = std::thread([writer = writer_] { writer->run(); });
  return {};
}

void AuditLog::append(std::string_view line) {
  VESPER_CHECK(line.ends_with('\n') && line.size() <= LineFile::kLineBytesMax);
  Writer& writer = *writer_;
  const std::lock_guard lock(writer.mutex);
  if (writer.queue.empty()) writer.changed.notify_all();
  if (writer.overflow > 0 || writer.queue.size() + line.size() > queue_bytes_) {
    ++writer.overflow;
    ++writer.dropped;
    writer.error = 0;
    return;
  }
  writer.queue += line;
  ++writer.pending;
}

void AuditLog::close() {
  if (!thread_.joinable()) return;
  Writer::Lock lock(writer_->mutex);
  writer_->state = Writer::State::kClosing;
  writer_->changed.notify_all();
  const bool has_ended = writer_->changed.wait_for(
      lock, Writer::kClosingTime, [this] { return writer_->state == Writer::State::kClosed; });
  writer_->state = Writer::State::kClosed;
  lock.unlock();
  has_ended ? thread_.join() : thread_.detach();
}

std::uint64_t AuditLog::dropped() const {
  const std::lock_guard lock(writer_->mutex);
  return writer_->dropped + (writer_->state == Writer::State::kClosed ? writer_->pending : 0);
}

std::string AuditLog::problem() const {
  const std::lock_guard lock(writer_->mutex);
  return path_ + ": " +
         (writer_->error == 0 ? "its disk or its reader is too slow"
                              : std::strerror(writer_->error));
}

}  // namespace vesper::net
