// Random access to a file at start-up, with only a part of it in memory. After an error, all bytes
// read as kUnreadable, and `failure` has the error. So the owner checks once, before it acts on
// what it has read.
#pragma once

#include <optional>

#include "core/storage/disk.h"

namespace vesper::storage {

class FileWindow {
 public:
  // Reads the first part. Requires: `window_bytes` is a multiple of kSectorBytes, and `failure`
  // outlives the result. Errors: the disk's.
  static Result<FileWindow> open(Disk& disk, const FileInfo& file, std::size_t window_bytes,
                                 Status& failure);

  std::uint64_t size() const { return file_.size; }
  // Shorter if the file ends before. Requires: `offset` is the start of a sector.
  SharedBytes at(std::uint64_t offset, std::uint64_t bytes) const;
  SharedBytes sector(std::uint64_t offset) const { return at(offset, kSectorBytes); }
  // The first byte from `begin` on that is not zero.
  std::optional<std::uint64_t> first_used(std::uint64_t begin) const;
  // The end of the last sector in [begin, end) that is not all zeros; `begin` if there is none.
  std::uint64_t used_end(std::uint64_t begin, std::uint64_t end) const;

 private:
  FileWindow(Disk& disk, FileInfo file, std::size_t window_bytes, Status& failure)
      : disk_(&disk), file_(std::move(file)), window_bytes_(window_bytes), failure_(&failure) {}
  Status move_to(FileRange range) const;

  Disk* disk_;
  FileInfo file_;
  std::size_t window_bytes_;
  Status* failure_;
  mutable std::uint64_t offset_ = 0;
  mutable SharedBytes window_;
};

}  // namespace vesper::storage
