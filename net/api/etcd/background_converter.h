// Runs a Converter on another thread, one step ahead of its client, so that neither sorting nor the
// scratch file holds up the node. Only the loop's thread calls it, and no call waits.
#pragma once

#include <future>

#include "core/service/snapshot_converter.h"
#include "net/api/etcd/database_converter.h"
#include "net/loop/thread_pool.h"

namespace vesper::net::etcd::database {

class BackgroundConverter final : public service::SnapshotConverter {
 public:
  // Requires: the pool has only one thread.
  BackgroundConverter(std::unique_ptr<Converter> converter, std::shared_ptr<ThreadPool> thread);
  ~BackgroundConverter() override;

  std::optional<std::uint64_t> wanted() const override { return wanted_; }
  // An error in the blocks comes from `take`.
  Status feed(ByteView blocks) override;
  Result<SharedBytes> take() override;
  std::uint64_t left() const override { return left_; }

 private:
  void begin_step(ByteView blocks);

  std::shared_ptr<Converter> converter_;  // only the thread uses it
  const std::shared_ptr<ThreadPool> thread_;
  std::future<Result<Converter::Output>> step_;
  std::optional<std::uint64_t> wanted_;
  std::uint64_t left_ = 0;
};

}  // namespace vesper::net::etcd::database
