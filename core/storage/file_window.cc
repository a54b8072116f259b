#include "core/storage/file_window.h"

namespace vesper::storage {

Result<FileWindow> FileWindow::open(Disk& disk, const FileInfo& file, std::size_t window_bytes,
                                    Status& failure) {
  FileWindow window(disk, file, window_bytes, failure);
  VESPER_TRY(window.move_to(FileRange{0, window_bytes}.within(file.size)));
  return window;
}

Status FileWindow::move_to(FileRange range) const {
  auto bytes = disk_->read_range(file_.name, range);
  if (!bytes.ok()) return bytes.error();
  if (bytes.value().size() != range.size) {
    return Error{ErrorCode::kIo, "read " + file_.name + ": the file has become shorter"};
  }
  offset_ = range.offset;
  window_ = std::move(bytes.value());
  return {};
}

SharedBytes FileWindow::at(std::uint64_t offset, std::uint64_t bytes) const {
  const FileRange wanted = FileRange{offset, static_cast<std::size_t>(bytes)}.within(size());
  if (failure_->ok() && (wanted.offset < offset_ || wanted.end() > offset_ + window_.size())) {
    const Status moved = move_to(FileRange{offset, wanted.size + window_bytes_}.within(size()));
    // An earlier read of this file succeeded, so the failure is an I/O error, not corruption.
    if (!moved.ok()) *failure_ = Error{ErrorCode::kIo, moved.error().message};
  }
  if (!failure_->ok()) return SharedBytes::copy_of(std::vector(wanted.size, kUnreadable));
  return window_.slice(static_cast<std::size_t>(wanted.offset - offset_), wanted.size);
}

std::optional<std::uint64_t> FileWindow::first_used(std::uint64_t begin) const {
  for (std::uint64_t offset = begin; offset < size(); offset += kSectorBytes) {
    const SharedBytes bytes = sector(offset);
    if (!is_zero(bytes.view())) return offset + bytes.text().find_first_not_of('\0');
  }
  return std::nullopt;
}

std::uint64_t FileWindow::used_end(std::uint64_t begin, std::uint64_t end) const {
  std::uint64_t used = begin;
  for (std::uint64_t offset = begin; offset < end; offset += kSectorBytes) {
    if (!is_zero(sector(offset).view())) used = offset + kSectorBytes;
  }
  return used;
}

}  // namespace vesper::storage
