// Reads entries back from the write-ahead log after they have been evicted from memory. The node
// needs such entries for a lagging follower, and to apply a long log. WalReader verifies the
// checksums of what it reads, and never writes to the disk.
#pragma once

#include <map>

#include "core/storage/wal.h"

namespace vesper::storage {

// WalReader numbers its disk batches (DiskBatch::ticket) upwards from this value.
inline constexpr std::uint64_t kReaderTickets = std::uint64_t{1} << 61;

class WalReader {
 public:
  WalReader(Disk& disk, const Wal& wal) : disk_(disk), wal_(wal) {}

  // Begins to read `entry` and its neighbours, unless they are already being read. Requires: the
  // entry is in the log, and durable.
  void request(LogPosition entry);
  // Returns a run of consecutive entries that includes the requested entry.
  // Errors: any error of the disk read; kCorruption, with file and offset.
  Result<std::vector<raft::Entry>> on_disk_done(const DiskDone& done);
  bool is_reading() const { return !reads_.empty(); }
  // The memory of the reads in progress.
  std::uint64_t memory() const;

  // Visits the entries of `log` after `after`, evicted or not, until `visit` returns false.
  // Blocking; start-up only. Errors: any error of a disk read; kCorruption.
  using Visit = std::function<bool(const raft::Entry&)>;
  Status scan(const raft::Log& log, Index after, const Visit& visit) const;

  void verify() const;

 private:
  struct Read {
    LogPosition entry;
    WalIndex::Extent extent;
  };
  Result<std::vector<raft::Entry>> decode(const Read& read, ByteView bytes) const;

  Disk& disk_;
  const Wal& wal_;
  std::uint64_t last_ticket_ = kReaderTickets;
  std::map<std::uint64_t, Read> reads_;  // by ticket
};

// Decodes the first WAL record in `body`, and advances `body` past that record. Errors: kInvalid.
Result<LogRecord::Content> take_record(ByteView& body);

}  // namespace vesper::storage
