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

  // Errors: kIo, if the path cannot be opened. A full disk or a pipe without a reader is no error.
  Status start();
  // Requires: it ends with its only newline, and is within LineFile::kLineBytesMax.
  void append(std::string_view line);
  // Waits for the queued lines, but only for a short time. The others count as dropped.
  void close();

  std::uint64_t dropped() const;
  std::size_t queue_bytes() const { return queue_bytes_; }
  // Why the last line was dropped, with the path.
  std::string problem() const;

 private:
  struct Writer;

  const std::string path_;
  const std::size_t queue_bytes_;
  const std::shared_ptr<Writer> writer_;  // outlives this if a write hangs
  std::thread thread_;
};

}  // namespace vesper::net
