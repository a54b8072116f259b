// Runs a node::Process (core/start/process.h) on the main thread, with the real disk, clock and
// peers. The node itself runs on the thread of its event loop.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <string>

#include "apps/data_directory/directory_facts.h"
#include "apps/data_directory/etcd_restore.h"
#include "apps/vesperd/options.h"
#include "apps/vesperd/peer_listener.h"
#include "apps/vesperd/stop.h"
#include "apps/vesperd/watched_path.h"
#include "core/start/process.h"
#include "net/loop/thread_pool.h"
#include "net/runtime.h"

namespace vesper {

// The disk of a start, whose operations block, because the process has nothing else to do yet. An
// empty directory is neither created nor locked before the first write, and is unlocked while the
// node waits. So a start that waits or fails does not hinder a restore.
class StartDisk final : public storage::Disk {
 public:
  enum class Access : std::uint8_t { kNone, kRead, kWrite };
  explicit StartDisk(net::PosixDisk::Options directory) : directory_(std::move(directory)) {}

  Status open(Access access);
  Access access() const { return access_; }
  // Requires: it is open.
  net::PosixDisk& opened() { return *disk_; }
  // The submitted operations, for the caller to run.
  std::vector<storage::DiskOp> take_ops() { return std::exchange(ops_, {}); }

  Result<std::vector<storage::FileInfo>> list() override {
    return disk_ ? disk_->list() : std::vector<storage::FileInfo>();
  }
  storage::Volume measure() override { return disk_ ? disk_->measure() : storage::Volume(); }
  Result<SharedBytes> read(const std::string& name) override { return disk_->read(name); }
  Result<SharedBytes> read_range(const std::string& name, storage::FileRange range) override {
    return disk_->read_range(name, range);
  }
  void submit(storage::DiskBatch batch) override { ops_ = std::move(batch.ops); }

 private:
  const net::PosixDisk::Options directory_;
  std::unique_ptr<net::PosixDisk> disk_;
  Access access_ = Access::kNone;
  std::vector<storage::DiskOp> ops_;
};

class RealHost final : public node::Host {
 public:
  // The references must outlive this object.
  RealHost(const VesperdOptions& options, Random random, StopWatcher& stop, net::Logger& logger);

  node::Process& process() { return process_; }
  // search() and watch() return once the process has another phase, or return false at a signal.
  // Runs the process up to its node. Also returns if the process has waited for the volume of its
  // data directory, and that volume has come.
  bool search();
  // Requires: the runtime's loop runs, and the phase is kRunning.
  bool watch(net::Runtime& runtime);
  // Leaves the markers that are due after a signal. Requires: the node has ended.
  void end_by_signal(net::Runtime& runtime);
  // The options with the id and the addresses that the search has found. Requires: kRunning.
  Result<VesperdOptions> placed_options() const;

  // Whether the node has ended, by itself or through the process.
  bool has_node_ended() const { return has_node_ended_; }

  void log(Level level, const std::string& text) override;

 private:
  bool await_input(int node_ended);
  Result<VesperdOptions> options_at(const node::Place& place) const;
  Result<VesperdOptions> options_before_node(const std::string& own_url) const;
  void run_ops(std::vector<storage::DiskOp> ops);
  // Runs `request` on another thread. Its result runs on this one.
  void send(std::function<std::function<void()>()> request);

  const node::Clock& clock() const override { return clock_; }
  Random random() override { return Random(random_.draw({Purpose::kIdentity}, ++looks_)); }
  std::int64_t wall_time() const override;
  node::DirectoryFacts look() override;
  Status open_directory() override;
  storage::Disk& disk() override { return start_disk_; }
  node::ForeignRestore* foreign_restore() override { return foreign_ ? &*foreign_ : nullptr; }
  std::uint64_t path_changes() override { return missing_mount_.empty() ? path_->changes() : 0; }
  std::optional<ClusterId> covering_cluster() override;
  Status mark_own_directory(const char* name) override;
  Status mark_path(const char* name) override;
  Status listen(const std::string& own_url) override;
  raft::Urls take_callers() override;
  void ask(const std::string& url) override;
  void ask_to_replace(const std::string& url, const node::PeerAnswer& members,
                      NodeId lost) override;
  Result<node::PeerAnswer> read_record(std::string_view record) const override;
  node::NodeStatus node_status() override;

  const VesperdOptions& options_;
  const Random random_;
  StopWatcher& stop_;
  net::Logger& logger_;
  net::RealClock clock_;
  node::Process process_;
  std::uint64_t looks_ = 0;
  std::string missing_mount_;  // for which the process waits

  std::optional<WatchedPath> path_;
  DirectoryLook look_;
  StartDisk start_disk_;
  std::optional<EtcdRestore> foreign_;

  net::Callers callers_;
  std::optional<PeerListener> listener_;

  net::Runtime* runtime_ = nullptr;
  bool has_node_ended_ = false;

  std::future<std::function<void()>> reply_;
  net::FileDescriptor replied_;  // readable once a reply is ready
  net::ThreadPool requests_{1};
};

// If the node has etcd's flags, replaces its peer URLs by its URLs in --initial-cluster, provided
// that both resolve to the same addresses. Blocks on DNS lookups.
void resolve_own_urls(VesperdOptions& options);

}  // namespace vesper
