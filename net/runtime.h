// Runs one Node in production, on the thread of an event loop. It passes frames and requests to the
// node as they arrive, and runs one turn of the node for all of them at the end of a round. It owns
// the node's disk, its links to other nodes and, if requested, its recording. It also drives
// the service in front of the node. The router (net/api/router.h) and vesperd call it.
#pragma once

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "core/node/api/disk_use.h"
#include "core/node/node.h"
#include "core/record/recorder.h"
#include "core/service/environment.h"
#include "net/disk/corruption_count.h"
#include "net/disk/posix_disk.h"
#include "net/disk/record_file.h"
#include "net/logger.h"
#include "net/loop/event_loop.h"
#include "net/loop/file_descriptor.h"
#include "net/peers/address_book.h"
#include "net/peers/callers.h"
#include "net/peers/links.h"
#include "net/tls/node_tls.h"
#include "net/vitals.h"

namespace vesper::service {
class Service;
}

namespace vesper::net {

// The operating system's monotonic clock.
class RealClock : public node::Clock {
 public:
  Instant now() const override {
    const std::chrono::nanoseconds since = std::chrono::steady_clock::now().time_since_epoch();
    return Instant::from_nanoseconds(since.count());
  }
};

// Errors: kIo.
Result<Random> seeded_by_the_system();

class Runtime final : public service::Replica,
                      private node::Network,
                      private node::Clients,
                      private node::Observer,
                      private EventLoop::User {
 public:
  struct Options {
    node::NodeConfig node;
    Addresses addresses;     // known at the start; this node must be included
    Secret secret;           // of the cluster
    NodeTls* tls = nullptr;  // none: plain text. It must outlive the runtime
    PosixDisk::Options disk;
    RecordFile::Options record;     // no path: nothing is recorded
    std::string sources;            // a hash of the program's sources, for the recording
    NodeTls* client_tls = nullptr;  // if clients have their own. It must outlive the runtime
    // Called once, on the loop's thread, when a write would first work.
    std::function<void()> on_ready = {};
    // If set, called once, on the loop's thread, when the directory belongs to a cluster. From then
    // until release(), the node acknowledges nothing, but still answers probes.
    std::function<void(Runtime&)> on_formed = {};
    // When the directory began as an automatic replacement, in seconds since 1970; 0: it did not.
    std::int64_t substitute_since = 0;
    // If not empty, no peer could connect, and this is the answer to each addition of a member.
    std::string why_alone = {};
  };
  // Adds itself to the loop, then its links. Loop and logger must outlive the runtime.
  Runtime(Options options, EventLoop& loop, Logger& logger);
  // Requires: the loop's thread is not running.
  ~Runtime() override;
  Runtime(const Runtime&) = delete;
  Runtime& operator=(const Runtime&) = delete;

  // Reads the data directory. The node then runs as long as the loop does. Blocking; call once.
  // Errors: those of PosixDisk::open and Node::open. A failed recording is not an error.
  Status start();

  // --- Any thread ---
  // Becomes readable when the node has ended, by itself or after a graceful stop.
  int ended_descriptor() const { return ended_.get(); }
  // Waits for that. nullopt: it ended after a graceful stop.
  std::optional<Error> wait_for_end();

  // --- The loop's thread, or any thread while the loop does not run ---
  const node::Clock& clock() const { return clock_; }
  EventLoop& loop() { return loop_; }
  const node::NodeConfig& config() const { return options_.node; }
  // See Options::on_formed.
  void release() { is_held_ = false; }
  std::int64_t substitute_since() const { return options_.substitute_since; }
  // Requires: start() has succeeded.
  PosixDisk& disk() { return *disk_; }
  const Histogram& log_syncs() const { return disk_->syncs(storage::DiskLane::kLog); }
  const Histogram& file_syncs() const { return disk_->syncs(storage::DiskLane::kBackground); }
  const Histogram& snapshot_saves() const { return disk_->snapshot_saves(); }
  std::optional<Room> disk_room() const { return disk_->last_room(); }
  const PeerLinks& links() const { return peers_; }
  PeerLinks& links() { return peers_; }
  node::NodeCounts counts() const { return node_->counts(); }
  node::ReplacementReport replacements() const { return node_->replacements(); }
  std::vector<NodeId> foreign_callers() const { return node_->foreign_callers(); }
  const node::ReasonCounts& reasons() const { return node_->reasons(); }
  const Vitals& vitals() const { return vitals_; }
  Vitals& vitals() { return vitals_; }
  const CorruptionCount& corruptions() const { return corruptions_; }
  // The reason that the log has given for the node's stop. Requires: the node has ended.
  const std::string& logged_stop() const { return logged_stop_; }
  Logger& logger() const { return logger_; }
  // Null until the cluster is formed.
  const raft::Raft* raft() const override { return node_->raft(); }
  node::MemoryUse memory() const override { return node_->memory(); }
  node::DiskUse disk_use() const { return node_->disk_use(); }
  std::optional<node::BackupOpened> offered_backup() const { return node_->offered_backup(); }
  node::Versions versions() const { return node_->versions(); }
  bool is_stranded() const override { return node_->is_stranded(); }
  // Which file is gone. Empty: the node is not stranded.
  std::string lost_files() const { return is_stranded() ? node_->stop_reason().message : ""; }
  ReturnedFiles::State returned_files() const { return disk_->returned_files(); }
  const AddressBook& addresses() const { return book_; }
  const NodeAddress& own_address() const { return options_.addresses.at(options_.node.id); }
  const Addresses& first_addresses() const { return options_.addresses; }
  // The earliest, of peers and clients. Nullopt: it has no TLS.
  std::optional<NodeTls::Ends> certificate_ends() const;
  const OwnIdentity& own() const { return peers_.own(); }
  const node::NodeView& view() const override { return node_->view(); }
  // These two return null until the cluster is formed.
  const kv::StateMachine* machine() const { return node_->machine(); }
  ClusterVersion cluster_version() const override { return node_->machine()->version(); }
  const kv::Store* store() const override {
    return node_->machine() ? &node_->machine()->store() : nullptr;
  }

  // Call before start(). The service must outlive the loop's thread. `is_sending`: see may_exit.
  void attach(service::Service& service, std::function<bool()> is_sending);
  // Tells of each lease whose end has deleted keys. They are the store's newest changes then.
  using OnLeaseEnd = std::function<void(kv::LeaseId, bool has_expired)>;
  void observe_leases(OnLeaseEnd observer) { on_lease_end_ = std::move(observer); }
  RequestId new_request() { return last_request_ = last_request_.next(); }
  RequestId submit(const node::Request& request) override;
  void report(node::MemoryPressure pressure) override;
  kv::Revision compaction_horizon() const override { return node_->compaction_horizon(); }
  void deliver(const SharedBytes& frame);
  // See Node::takes_call_for. Any thread may use callers(), which has the senders of such calls.
  bool takes_call_for(NodeId member) const { return node_->takes_call_for(member); }
  Callers& callers() { return callers_; }
  bool awaits_init() const { return node_->awaits_init(); }
  // Since this node last knew a leader, it has refused its vote to a member with another history.
  bool has_fork_without_quorum() const { return has_fork_without_quorum_; }
  node::NodeStatus status() const;
  // The last status(), for any thread. Requires: the node has ended.
  const node::NodeStatus& last_status() const { return last_status_; }

 private:
  Status open_node(Random random);
  // Empty: the node may take it.
  std::string refusal_of(const node::Request& request) const;
  void date_addresses();
  void warn_if_misplaced();
  void begin_recording(const node::Environment& environment);
  void hold_if_formed();
  void take_disk_completions();
  void take_turn();
  void end();
  void watch_recording();
  std::uint64_t lease_count() const { return store() ? store()->lease_count() : 0; }

  void end_round() override;
  LoopTime next_deadline() const override;
  void on_stop() override;

  void send(NodeId to, ByteView frame) override;
  void meet(const node::AddressRecord& record) override;
  node::Dials dials() override { return book_.dials(); }
  void answer(RequestId request, const node::Answer& answer) override;
  void on_event(const node::NodeEvent& event) override;
  void on_send(const node::NodeView&, const raft::Message& message) override {
    vitals_.peers.on_message(message, options_.node.raft.heartbeat_interval);
  }
  void on_ready(const node::NodeView&, const raft::Ready& ready) override {
    vitals_.failed_read_indexes += ready.lost_reads.size();
  }
  void on_restored(const node::NodeView&, LogPosition, std::uint64_t) override {
    leases_ = lease_count();
  }
  void on_applied(const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  bool wants_each_state_hash() const override { return false; }

  Options options_;
  EventLoop& loop_;
  Logger& logger_;
  RealClock clock_;
  AddressBook book_;
  FileDescriptor ended_;

  // The optional recorder is between the node and its environment.
  std::unique_ptr<RecordFile> record_;
  std::unique_ptr<node::Recorder> recorder_;
  bool is_recording_ = false;
  std::unique_ptr<node::Node> node_;
  bool is_fed_ = false;  // has new input since the last turn
  // The node gets no frames and no completions of its disk, so no entry can commit here.
  bool is_held_ = false;
  bool has_ended_ = false;
  bool has_fork_without_quorum_ = false;
  Callers callers_;
  node::NodeStatus last_status_;
  std::optional<std::string> known_as_;  // its address in the cluster; none before the start
  Instant deadline_ = Instant::never();  // of the next turn
  RequestId last_request_;
  service::Service* service_ = nullptr;
  std::function<bool()> is_sending_;
  OnLeaseEnd on_lease_end_;
  Index replayed_;            // an earlier process has applied the entries up to this one
  std::uint64_t leases_ = 0;  // in the store, after the last applied entry
  Vitals vitals_;
  CorruptionCount corruptions_{options_.disk.directory, logger_};
  std::string logged_stop_;
  PeerLinks peers_;  // its end_round() runs after Runtime's

  std::mutex done_mutex_;
  std::vector<storage::DiskDone> done_;   // guarded by done_mutex_
  std::vector<storage::DiskDone> taken_;  // of this round
  std::unique_ptr<PosixDisk> disk_;       // its threads write to done_
};

}  // namespace vesper::net
