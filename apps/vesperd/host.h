// Runs a node::Process (core/start/process.h) on the main thread, with the real disk, clock and
// peers. The node itself runs on the thread of its event loop.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <string>

#include "apps/vesperd/directory_facts.h"
#include "apps/vesperd/etcd_restore.h"
#include "apps/vesperd/options.h"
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
  // With --auto-replace: returns the peer secret, or why the node could not run at this address.
  using SecretAt = std::function<Result<net::Secret>(const std::string& address)>;

  // The references must outlive this object.
  RealHost(const VesperdOptions& options, SecretAt secret_at, Random random, StopWatcher& stop,
           net::Logger& logger);

  node::Process& process() { return process_; }
  // search() and watch() return once the process has another phase, or return false at a signal.
  // Runs a start up to its node. Requires: the phase is kAgain.
  bool search();
  // Requires: the runtime's loop runs, and the phase is kRunning.
  bool watch(net::Runtime& runtime);
  // The options with the id and the addresses that the search has found. Requires: kRunning.
  Result<VesperdOptions> placed_options() const;

  // Whether the last node has ended, by itself or through the process.
  bool has_node_ended() const { return has_node_ended_; }

  // Whether a start has waited for the volume of the data directory.
  bool has_missed_mount() const { return has_missed_mount_; }

  void log(Level level, const std::string& text) override;

 private:
  bool await_input(int node_ended);
  void run_ops(std::vector<storage::DiskOp> ops);
  // Runs `request` on another thread. Its result runs on this one.
  void send(std::function<std::function<void()>()> request);

  const node::Clock& clock() const override { return clock_; }
  Random random() override { return Random(random_.draw({Purpose::kIdentity}, ++starts_)); }
  std::int64_t wall_time() const override;
  node::DirectoryFacts look() override;
  Status open_directory() override;
  storage::Disk& disk() override;
  node::ForeignRestore* foreign_restore() override { return foreign_ ? &*foreign_ : nullptr; }
  std::uint64_t path_changes() override { return path_->changes(); }
  std::optional<ClusterId> covering_cluster() override;
  void stop_disk() override;
  Status run_in_own_directory(std::vector<storage::DiskOp> ops) override;
  void ask(const std::string& url) override;
  void ask_to_replace(const std::string& url, const node::PeerAnswer& members,
                      NodeId lost) override;
  Result<node::PeerAnswer> read_record(std::string_view record) const override;
  node::NodeStatus node_status() override;
  void stop_node(const Error& why) override;

  const VesperdOptions& options_;
  const SecretAt secret_at_;
  const Random random_;
  StopWatcher& stop_;
  net::Logger& logger_;
  net::RealClock clock_;
  node::Process process_;
  std::uint64_t starts_ = 0;
  bool has_missed_mount_ = false;

  std::optional<WatchedPath> path_;
  DirectoryLook look_;
  StartDisk start_disk_;
  std::optional<EtcdRestore> foreign_;

  net::Runtime* runtime_ = nullptr;
  bool has_node_ended_ = false;
  bool has_loop_stopped_ = false;

  std::future<std::function<void()>> reply_;
  net::FileDescriptor replied_;  // readable once a reply is ready
  net::ThreadPool requests_{1};
};

// If the node has etcd's flags, replaces its peer URLs by its URLs in --initial-cluster, provided
// that both resolve to the same addresses. Blocks on DNS lookups.
void resolve_own_urls(VesperdOptions& options);

}  // namespace vesper
