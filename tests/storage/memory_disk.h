// A disk in memory for the storage tests. It distinguishes durable data from changes that a crash
// may undo: unsynced sectors, the size of a new file, and names created, renamed or removed since
// the directory's last sync. A test runs it one operation at a time. So it can simulate a crash
// between any two operations, and decide for each unsynced change whether it survives.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/storage/disk.h"

namespace vesper::testing {

class MemoryDisk final : public storage::Disk {
 public:
  // Both make durable what they return (see storage::Disk).
  Result<std::vector<storage::FileInfo>> list() override;
  Result<SharedBytes> read(const std::string& name) override;
  void submit(storage::DiskBatch batch) override;

  bool has_work(storage::DiskLane lane) const { return !queue(lane).empty(); }
  // The batch that this lane is running. Requires: has_work(lane).
  const storage::DiskBatch& batch(storage::DiskLane lane) const { return queue(lane).front(); }
  // Runs the next operation of this lane's first batch. Returns the completion if the batch ends.
  // Requires: has_work(lane).
  std::optional<storage::DiskDone> step(storage::DiskLane lane);
  // How many operations were run so far, on both lanes.
  std::uint64_t steps() const { return steps_; }
  // The next operation after `count` more ones fails and changes nothing.
  void fail_after(std::uint64_t count) { fails_at_ = steps_ + count; }
  // How many more bytes can be written; a longer write is cut short. nullopt: no limit.
  void limit_writes(std::optional<std::uint64_t> bytes) { for_writes_ = bytes; }
  // Whether a new file gets only half of its size, because the disk is full.
  void limit_files(bool are_limited) { are_files_limited_ = are_limited; }

  // How many changes a crash may undo, each independently.
  std::size_t unsynced() const;
  // The disk after a crash that keeps the i-th unsynced change if keeps(i). It has no batches.
  MemoryDisk after_crash(const std::function<bool(std::size_t)>& keeps) const;

  // --- Direct access for tests. Its changes are durable at once. ---

  std::vector<std::string> names() const;
  bool has(const std::string& name) const { return names_.contains(name); }
  std::vector<std::byte> contents(const std::string& name) const;
  void put(const std::string& name, std::vector<std::byte> bytes);
  void remove(const std::string& name);

 private:
  struct File {
    std::vector<std::byte> durable;
    std::vector<std::byte> now;
    std::set<std::size_t> dirty_sectors;
    bool is_size_durable = false;
  };
  // One atomic change of the directory, for example a rename.
  struct NameChange {
    std::optional<std::pair<std::string, std::size_t>> set;
    std::optional<std::string> erase;
  };
  using Names = std::map<std::string, std::size_t>;  // name -> place in files_

  std::deque<storage::DiskBatch>& queue(storage::DiskLane lane) {
    return queues_[static_cast<std::size_t>(lane)];
  }
  const std::deque<storage::DiskBatch>& queue(storage::DiskLane lane) const {
    return queues_[static_cast<std::size_t>(lane)];
  }
  Status run(storage::DiskOp& op);
  Status run(const storage::CreateFile& op);
  Status run(const storage::WriteFile& op);
  Status run(storage::ReadFile& op);
  Status run(const storage::RenameFile& op);
  Status run(const storage::RemoveFile& op);
  Status run(const storage::SyncFile& op);
  Status run(const storage::SyncDirectory& op);
  static Status run(const storage::MeasureVolume& /*op*/) { return {}; }
  File* find(const std::string& name);
  void change(NameChange change);
  static void apply(const NameChange& change, Names& names);
  static void sync(File& file);

  std::vector<File> files_;
  Names names_;
  Names durable_names_;
  std::vector<NameChange> unsynced_names_;
  std::deque<storage::DiskBatch> queues_[2];
  std::size_t next_op_[2] = {0, 0};
  std::uint64_t steps_ = 0;
  std::optional<std::uint64_t> fails_at_;
  std::optional<std::uint64_t> for_writes_;
  bool are_files_limited_ = false;
};

// A read-only copy of a disk whose bits can be flipped in place. It is fast enough for one recovery
// per bit.
class FrozenDisk final : public storage::Disk {
 public:
  explicit FrozenDisk(const MemoryDisk& disk);

  Result<std::vector<storage::FileInfo>> list() override;
  Result<SharedBytes> read(const std::string& name) override;
  void submit(storage::DiskBatch batch) override;

  // The file's bytes. read() returns the same memory.
  std::span<std::byte> bytes(const std::string& name) { return files_.at(name).writable; }
  // Cuts the file to its first `size` bytes.
  void cut(const std::string& name, std::size_t size) { files_.at(name).size = size; }

 private:
  struct File {
    SharedBytes shared;
    std::span<std::byte> writable;
    std::size_t size = 0;
  };
  std::map<std::string, File> files_;
};

}  // namespace vesper::testing
