// A file that is written under a temporary name and renamed when it is complete, such as a
// backup. Several writers of the same name do not disturb each other; the last one
// to finish replaces the file.
#pragma once

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/storage/disk.h"
#include "net/loop/file_descriptor.h"

namespace vesper::ctl {

class PartFile {
 public:
  explicit PartFile(std::string name) : name_(std::move(name)) {}
  // Removes the temporary file unless it was finished.
  ~PartFile();
  PartFile(const PartFile&) = delete;
  PartFile& operator=(const PartFile&) = delete;

  // Call once, before the others. If the name is a symbolic link, its target becomes the name.
  Status begin();
  Status append(std::string_view bytes);
  const std::string& name() const { return name_; }
  // Makes the content durable, still under the temporary name. finish() does that too.
  Status sync();
  // Ensures: the whole file is durable under its name.
  Status finish();

 private:
  std::string name_;
  std::string part_;  // the temporary name
  net::FileDescriptor file_;
  storage::FileRange unsubmitted_;  // the disk has not been asked to write this yet
};

}  // namespace vesper::ctl
