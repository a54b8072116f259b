// Writes log lines to standard error, one per event: time, level, node, term and index, then
// what happened, as text or as JSON. Any thread may log, and none waits for the output: the
// logger's own thread writes the queued lines. When the queue is full, lines are dropped and
// counted.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "core/node/api/environment.h"

namespace vesper::net {

enum class LogLevel : std::uint8_t { kDebug, kInfo, kWarning, kError, kOff };
enum class LogFormat : std::uint8_t { kText, kJson };
// kUsers: the line is also among the recent ones, which the cluster's page shows to any user.
enum class LogReaders : std::uint8_t { kUsers, kOperator };

// As in RFC 3339, in UTC, with milliseconds.
std::string format_time(std::chrono::system_clock::time_point time);

class Logger {
 public:
  // `level`: the lowest that is written.
  explicit Logger(std::optional<NodeId> node, LogLevel level = LogLevel::kInfo,
                  LogFormat format = LogFormat::kText);
  ~Logger();  // calls write_out()
  Logger(const Logger&) = delete;
  Logger& operator=(const Logger&) = delete;

  bool writes(LogLevel level) const { return level >= level_; }
  // For a node that has found its id. Until then lines have "n?", or null in JSON.
  void set_node(NodeId node) { node_ = node.value(); }
  // The node's term and last index, for all later lines. Both are 0 until its log is read.
  void set_position(Term term, Index last) {
    term_.store(term, std::memory_order_relaxed);
    last_.store(last, std::memory_order_relaxed);
  }
  // `kind`: a name for programs, which does not change with the words.
  void line(LogLevel level, std::string_view text, std::string_view kind = "note",
            LogReaders readers = LogReaders::kUsers);
  void event(const node::NodeEvent& event);
  // For a process that may be deadlocked: bypasses the queue, takes no lock and does not allocate.
  // It may block. Requires: the text has at most 300 bytes, and none that JSON must escape.
  void write_directly(LogLevel level, std::string_view text) const;
  // The last few lines as a JSON array, oldest first.
  std::string recent() const;
  // Waits until all lines are written, but only for a short time.
  void write_out();

 private:
  // Outlives the logger if a write hangs.
  struct Queue {
    std::mutex mutex;
    std::condition_variable changed;
    std::string lines;        // guarded by the mutex, like all that follows
    std::size_t lost = 0;     // lines dropped since the last one queued
    bool is_writing = false;  // lines that were taken from here
    bool is_closed = false;
    std::deque<std::string> recent;
  };
  static void write_lines(Queue& queue);

  std::atomic<std::int64_t> node_;  // -1: not known
  std::atomic<Term> term_;
  std::atomic<Index> last_;
  LogLevel level_;
  LogFormat format_;
  std::shared_ptr<Queue> queue_;
  std::thread writer_;
};

}  // namespace vesper::net
