// The core's interface to the disk: one flat directory, a few low-level operations as plain values,
// and completions as inputs. The operations are low-level on purpose: the core itself replaces a
// file atomically (write a temporary file, sync, rename, sync the directory), so the simulator can
// crash between these steps.
//
// `list` and the reads block and are for start-up only. A running node submits batches. Batches of
// one lane run in order, and each gets one completion (Node::on_disk_done). Large or slow work (a
// new segment, a snapshot) uses the background lane, so that it does not delay the log's sync.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace vesper::storage {

// Creates a file of `size` zero bytes; replaces an existing file of that name. The space is
// allocated at once, so that a later write inside the file cannot run out of space.
struct CreateFile {
  std::string name;
  std::uint64_t size = 0;
  // True: write the zeros, do not only reserve the space. Later syncs are then cheaper, because
  // they change no metadata.
  bool is_written = true;
};
// Overwrites bytes inside the file. Requires: offset + bytes.size() <= the file's size.
struct WriteFile {
  std::string name;
  std::uint64_t offset = 0;
  std::vector<std::byte> bytes;
};
// Fills `bytes` from the file. Requires: offset + bytes.size() <= the file's size.
struct ReadFile {
  std::string name;
  std::uint64_t offset = 0;
  std::vector<std::byte> bytes;
};
// `to` may be in a folder of the directory, which is created if it is missing.
struct RenameFile {
  std::string from;
  std::string to;
};
// Removing a missing file succeeds. A file in a folder is removed durably, and an empty folder too.
struct RemoveFile {
  std::string name;
};
// The file's bytes are durable once this completes. Until then a crash may keep some of the
// 512-byte sectors written since the last sync and lose others. Each sector is old or new, never a
// mixture.
struct SyncFile {
  std::string name;
};
// Created, renamed and removed names are durable once this completes. Until then a crash may undo
// any of them.
struct SyncDirectory {};

// The file system that holds the directory, in bytes.
struct Volume {
  std::uint64_t size = 0;  // 0: it has no limit, or does not tell
  std::uint64_t free = 0;
  std::uint64_t data = 0;  // data_bytes of the directory, at the same moment
};
// Fills `volume`, and never fails. Use the background lane, where large files come and go.
struct MeasureVolume {
  Volume volume;
};

using DiskOp = std::variant<CreateFile, WriteFile, RenameFile, RemoveFile, SyncFile, SyncDirectory,
                            ReadFile, MeasureVolume>;

void append(std::vector<DiskOp> more, std::vector<DiskOp>& ops);

enum class DiskLane : std::uint8_t { kLog = 0, kBackground = 1 };

struct DiskBatch {
  DiskLane lane = DiskLane::kLog;
  std::uint64_t ticket = 0;
  std::vector<DiskOp> ops;
};

// A completion returns the batch, with the bytes that were read, so that its buffers can be reused.
// A batch stops at its first failed operation; the error names the operation and the file. Only
// create, write and rename can fail with kNoSpace. They may then be done in part: only the first
// bytes are written, or the file is shorter than requested.
//
// Within a second after somebody else has deleted, renamed or replaced the files, all batches fail
// with kVanished: a restart would not find what they write. The error is kCovered instead if the
// path now leads to another directory, and that one has a member's data or is mounted over the old
// one, or the old one had no data.
struct DiskDone {
  DiskBatch batch;
  Status status;
};

struct FileInfo {
  std::string name;
  std::uint64_t size = 0;
};

// Of the segments and snapshots among these files, complete or not.
std::uint64_t data_bytes(const std::vector<FileInfo>& files);

struct FileRange {
  std::uint64_t offset = 0;
  std::size_t size = 0;

  std::uint64_t end() const { return offset + size; }
  // Its part in a file of this size.
  FileRange within(std::uint64_t file_bytes) const {
    const std::uint64_t begin = std::min(offset, file_bytes);
    return {begin, static_cast<std::size_t>(std::min(end(), file_bytes) - begin)};
  }
};

// A file of any size that is read in ranges. Blocking.
struct FileSource {
  std::uint64_t size = 0;
  std::function<Result<SharedBytes>(FileRange)> read;
};

inline constexpr std::uint64_t kSectorBytes = 512;
inline constexpr std::byte kUnreadable{0xbd};

class Disk {
 public:
  virtual ~Disk() = default;

  // These block and are for start-up only. Ensures: what they return is durable, even if an earlier
  // process did not sync it, because the node will acknowledge it.
  // The names are in no particular order, and files in folders are left out.
  virtual Result<std::vector<FileInfo>> list() = 0;
  // Returns the whole file. An unreadable sector is filled with kUnreadable, so that its checksum
  // fails: a read error is damage at that place. (Zeros would look like a sector that was never
  // written.)
  virtual Result<SharedBytes> read(const std::string& name) = 0;
  // The same for a range; it is shorter if the file ends before. Requires: the first range that is
  // read of a file begins at 0, and every range begins at a sector.
  virtual Result<SharedBytes> read_range(const std::string& name, FileRange range) {
    const auto whole = read(name);
    if (!whole.ok()) return whole.error();
    const FileRange part = range.within(whole.value().size());
    return whole.value().slice(static_cast<std::size_t>(part.offset), part.size);
  }
  virtual Volume measure() { return {}; }

  // Does not block, and does not call back before it returns.
  virtual void submit(DiskBatch batch) = 0;
};

inline FileSource source_of(const SharedBytes& file) {
  return {file.size(), [file](FileRange range) -> Result<SharedBytes> {
            const FileRange part = range.within(file.size());
            return file.slice(part.offset, part.size);
          }};
}
inline FileSource source_of(Disk& disk, const FileInfo& file) {
  return {file.size, [&disk, file](FileRange range) { return disk.read_range(file.name, range); }};
}

}  // namespace vesper::storage
