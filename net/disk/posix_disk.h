// Implements the core's Disk with one directory of the file system. Locks the directory against a
// second process. Each lane has a thread, which also calls the callback for completions. The first
// error ends a batch and names the operation and the file. vesperctl uses it without threads.
#pragma once

#include <array>
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "core/storage/disk.h"
#include "net/disk/inventory.h"
#include "net/disk/returned_files.h"
#include "net/disk/room.h"
#include "net/histogram.h"
#include "net/loop/file_descriptor.h"
#include "net/loop/semaphore.h"

namespace vesper::net {

class PosixDisk : public storage::Disk {
 public:
  struct Options {
    std::string directory;
    // False: changes, creates and syncs nothing. Several processes may read at the same time.
    bool writes = true;
    // False: never waits for the disk, so a power failure may lose or damage anything.
    bool syncs = true;
    // The volume counts as no larger than this; 0: no limit.
    std::uint64_t bytes_max = 0;
  };
  // Called on a lane's thread, never from inside submit.
  using OnDone = std::function<void(storage::DiskDone)>;
  // Called on the background lane's thread with each new verdict, except kUnknown.
  using OnReturn = std::function<void(const ReturnedFiles::Verdict&)>;

  // Creates the directory and its parents if they are missing, and locks it.
  // (To read, a copy needs no lock file.)
  // Errors: kMismatch (another process uses it), kIo.
  static Result<std::unique_ptr<PosixDisk>> open(Options options);
  ~PosixDisk() override { stop(); }
  PosixDisk(const PosixDisk&) = delete;
  PosixDisk& operator=(const PosixDisk&) = delete;

  // Starts the lanes. Call once, before the first submit.
  void start(OnDone on_done, OnReturn on_return = {});
  // Waits until all submitted batches are finished, and ends the lanes.
  void stop();
  bool is_covered() const { return inventory_.is_covered(); }
  // Without start, or after stop: runs the operations now.
  Status run(std::vector<storage::DiskOp> ops);

  Result<std::vector<storage::FileInfo>> list() override;
  // Errors: kCorruption (the disk cannot read the file any more), kIo (the file may be intact).
  Result<SharedBytes> read(const std::string& name) override;
  Result<SharedBytes> read_range(const std::string& name, storage::FileRange range) override;
  storage::Volume measure() override;
  void submit(storage::DiskBatch batch) override;
  const Histogram& syncs(storage::DiskLane lane) const {
    return lanes_[static_cast<std::size_t>(lane)].syncs;
  }
  // From the creation of a snapshot's temporary file until it has its final name.
  const Histogram& snapshot_saves() const { return snapshot_saves_; }
  // The volume's free space as the background lane last measured it. It never waits for the
  // volume, and any thread may call it. Nullopt: the measurement has failed.
  std::optional<Room> last_room() const;
  // Whether vanished files are back. It does not wait either.
  ReturnedFiles::State returned_files() const { return returned_state_; }

 private:
  struct Lane {
    std::mutex mutex;
    Semaphore submitted;                     // released for each batch, and once more to stop
    std::deque<storage::DiskBatch> batches;  // guarded by mutex
    Histogram syncs;
    std::thread thread;
  };
  PosixDisk(Options options, FileDescriptor directory, FileDescriptor lock)
      : options_(std::move(options)), directory_(std::move(directory)), lock_(std::move(lock)) {}
  void run_lane(Lane& lane);
  void refresh_room();
  void look_for_returned_files();

  Options options_;
  FileDescriptor directory_;
  FileDescriptor lock_;
  Inventory inventory_{directory_.get(), options_.directory};
  ReturnedFiles returned_{options_.directory};  // the background lane owns it
  std::atomic<ReturnedFiles::State> returned_state_{ReturnedFiles::State::kUnknown};
  OnDone on_done_;
  OnReturn on_return_;
  Histogram snapshot_saves_;
  mutable std::mutex room_mutex_;
  std::optional<Room> room_;   // guarded by room_mutex_
  std::array<Lane, 2> lanes_;  // by DiskLane
};

// Ensures: the name of this file or directory is durable.
Status sync_parent(const std::string& path);
// Durably creates an empty file and its folder, unless it exists.
Status create_marker(const std::string& path);

// Reads an open file and marks unreadable sectors (storage::Disk::read). `name` is for the error.
Result<SharedBytes> read_whole(const FileDescriptor& file, const std::string& name);
// The same in ranges. Requires: `file` outlives the result.
Result<storage::FileSource> source_of(const FileDescriptor& file, const std::string& name);

}  // namespace vesper::net
