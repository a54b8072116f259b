// Gives random access to a file at start-up, with only a part of the file in memory. Reads do not
// return errors. Instead, the first error is stored in the caller's `failure`, and from then on
// every byte reads as kUnreadable. The caller must check `failure` before it acts on what it has
// read.
#pragma once

#include <optional>

#include "core/storage/disk.h"

namespace vesper::storage {

class FileWindow {
 public:
  // Reads the first `window_bytes` of the file. Requires: `window_bytes` is a multiple of
  // kSectorBytes, and `failure` outlives the FileWindow. Errors: those of Disk::read_range.
  static Result<FileWindow> open(Disk& disk, const FileInfo& file, std::size_t window_bytes,
                                 Status& failure);

  std::uint64_t size() const { return file_.size; }
  // Returns `bytes` bytes, or fewer at the end of the file. Requires: `offset` starts a sector.
  SharedBytes at(std::uint64_t offset, std::uint64_t bytes) const;
  SharedBytes sector(std::uint64_t offset) const { return at(offset, kSectorBytes); }
  // The offset of the first non-zero byte at or after `begin`.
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
