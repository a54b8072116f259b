// Wraps a Disk and counts the unfinished batches in its background queue (DiskLane::kBackground),
// whichever part of the node submitted them. The node uses the count to detect that it is waiting
// for background I/O, which may hang (core/node/health/disk_health.h).
#pragma once

#include "core/storage/disk.h"

namespace vesper::storage {

class CountingDisk final : public Disk {
 public:
  explicit CountingDisk(Disk& disk) : disk_(disk) {}

  Result<std::vector<FileInfo>> list() override { return disk_.list(); }
  Result<SharedBytes> read(const std::string& name) override { return disk_.read(name); }
  Result<SharedBytes> read_range(const std::string& name, FileRange range) override {
    return disk_.read_range(name, range);
  }
  Volume measure() override { return disk_.measure(); }
  void submit(DiskBatch batch) override {
    if (batch.lane == DiskLane::kBackground) ++in_background_;
    disk_.submit(std::move(batch));
  }
  void on_done(const DiskBatch& batch) {
    if (batch.lane == DiskLane::kBackground) --in_background_;
  }
  bool has_background_work() const { return in_background_ > 0; }

 private:
  Disk& disk_;
  std::int64_t in_background_ = 0;
};

}  // namespace vesper::storage
