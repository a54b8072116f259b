// The files that a restart of a running node would need. Writes to a deleted or renamed file still
// succeed, so PosixDisk compares the directory with this list from time to time. Thread-safe.
#pragma once

#include <chrono>
#include <mutex>
#include <optional>
#include <string>

#include "core/storage/disk.h"
#include "net/disk/last_writes.h"

namespace vesper::net {

class Inventory {
 public:
  // `directory` is the open `path`.
  Inventory(int directory, std::string path) : directory_(directory), path_(std::move(path)) {}

  // Call them after the node has given a file its name, and before it takes the name away.
  void add(const std::string& name);
  void remove(const std::string& name);
  // Call them around each write.
  void before_write(const storage::WriteFile& write);
  void after_write(const storage::WriteFile& write, int file);

  // Looks at the files, unless the last look is younger than this. Errors: kVanished, from then on.
  Status check(std::chrono::milliseconds age_max);
  // What the vanished files held. Nullopt: check() has not failed.
  std::optional<LastWrites> lost_writes();

 private:
  // The first bytes of a write. An older copy that is written over the file keeps its inode and its
  // size, but lacks these.
  using Sample = std::optional<storage::WriteFile>;

  // Empty: there is none.
  std::string find_change() const;
  bool is_overwritten(const storage::WriteFile& sample) const;

  const int directory_;
  const std::string path_;
  std::mutex mutex_;  // guards all that follows
  LastWrites writes_;
  Sample checked_;  // from before the last look
  Sample newest_;
  std::uint64_t inode_ = 0;  // of its file. Some file systems renumber those that are not open
  std::chrono::steady_clock::time_point checked_at_;
  std::string change_;
};

}  // namespace vesper::net
