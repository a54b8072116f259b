// Appends whole lines to a file or a pipe, and follows the path when the file is rotated. Its calls
// may block, so AuditLog gives it a thread.
#pragma once

#include <sys/stat.h>

#include <string>
#include <string_view>
#include <utility>

#include "net/loop/file_descriptor.h"

namespace vesper::net {

class LineFile {
 public:
  // The capacity of a pipe.
  static constexpr std::size_t kLineBytesMax = std::size_t{64} * 1024;

  explicit LineFile(std::string path) : path_(std::move(path)) {}

  // Both return 0 or an errno. EAGAIN: the pipe is full or has no reader; try again.
  // Opens what the path names now, unless that is open.
  int open();
  // Writes some of the lines, and removes them from the front. Requires: each ends with a newline.
  int write(std::string_view& lines);

 private:
  bool is_rotated() const;
  FileDescriptor standard_stream() const;
  bool ends_within_line() const;
  int write_to_file(std::string_view& lines);
  int write_to_pipe(std::string_view& lines);

  const std::string path_;
  FileDescriptor file_;
  struct stat opened_ {};
  bool needs_newline_ = false;
};

}  // namespace vesper::net
