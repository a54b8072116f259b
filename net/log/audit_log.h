// Writes the file of --audit-log. The caller only queues a line and never waits for the disk,
// because a separate thread does the writing. Lines that do not fit into the queue or the file are
// dropped, and a later line says how many were dropped.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "core/base/result.h"

namespace vesper::net {

class AuditLog {
 public:
  AuditLog(std::string path, std::size_t queue_bytes);
  ~AuditLog() { close(); }
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  // Errors: kIo, if the path cannot be opened. A full disk or a pipe without a reader is not an
  // error.
  Status start();
  // Requires: `line` ends with its only newline, and has at most LineFile::kLineBytesMax bytes.
  void append(std::string_view line);
  // Waits briefly for the queued lines to be written. Lines still unwritten then count as dropped.
  void close();

  std::uint64_t dropped() const;
  std::size_t queue_bytes() const { return queue_bytes_; }
  // Returns the file's path, and the reason for the most recent drop of a line.
  std::string problem() const;

 private:
  struct Writer;

  const std::string path_;
  const std::size_t queue_bytes_;
  // Shared with the thread, which outlives this object if a write hangs.
  const std::shared_ptr<Writer> writer_;
  std::thread thread_;
};

}  // namespace vesper::net
