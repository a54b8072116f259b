// Appends whole lines to a file or a pipe, and reopens the path when the file is rotated. The calls
// may block, so AuditLog makes them on a separate thread.
#pragma once

#include <sys/stat.h>

#include <string>
#include <string_view>
#include <utility>

#include "net/loop/file_descriptor.h"

namespace vesper::net {

class LineFile {
 public:
  // A line must fit into an empty pipe, which has this capacity.
  static constexpr std::size_t kLineBytesMax = std::size_t{64} * 1024;

  explicit LineFile(std::string path) : path_(std::move(path)) {}

  // open() and write() return 0 or an errno. EAGAIN means that the pipe is full or has no reader,
  // and that the caller should retry.
  //
  // Opens the file that the path names now, unless that file is already open.
  int open();
  // Writes the first part of `lines`, and removes that part from `lines`. Requires: each line ends
  // with a newline.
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
