// Reads entries back from the write-ahead log after they have left memory: for a follower that
// lags, and to apply a long log. It verifies them as recovery does, and never changes the disk.
#pragma once

#include <map>

#include "core/storage/wal.h"

namespace vesper::storage {

// The tickets of its batches begin here.
inline constexpr std::uint64_t kReaderTickets = std::uint64_t{1} << 61;

class WalReader {
 public:
  WalReader(Disk& disk, const Wal& wal) : disk_(disk), wal_(wal) {}

  // Begins to read this entry and its neighbours, unless that is in progress. Requires: it is in
  // the log, and durable.
  void request(LogPosition entry);
  // Returns consecutive entries, with the requested one.
  // Errors: the disk's; kCorruption, with file and offset.
  Result<std::vector<raft::Entry>> on_disk_done(const DiskDone& done);
  bool is_reading() const { return !reads_.empty(); }
  // The memory of the reads in progress.
  std::uint64_t memory() const;

  // Visits the entries of `log` after `after`, evicted or not, until `visit` returns false.
  // Blocking; start-up only. Errors: as on_disk_done.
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

// Decodes the first record of a group's body and removes it there. Errors: kInvalid.
Result<LogRecord::Content> take_record(ByteView& body);

}  // namespace vesper::storage
