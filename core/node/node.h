// One member of the cluster: Raft, its log, the store and the waiting requests. One thread owns a
// Node. Inputs (on_message, on_request, on_disk_done) only change its state. run_turn produces the
// effects: frames to the network, batches to the disk, answers to clients. The caller passes in any
// number of inputs, runs one turn, and sleeps until the next input or next_deadline(). So all
// inputs that arrive together share one write and one message to each peer.
//
// Forming owns what comes before Raft starts, Running what comes after, and Context what both need.
// A stopped node keeps its last phase, so that its state can still be inspected.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "core/node/api/counts.h"
#include "core/node/api/environment.h"
#include "core/node/api/memory_use.h"
#include "core/node/api/replacement_report.h"
#include "core/node/config.h"

namespace vesper::raft {
class Log;
}

namespace vesper::kv {
class StateMachine;
}

namespace vesper::node {

struct Versions {
  std::optional<ClusterVersion> cluster;  // as far as applied; none: the cluster is not formed
  ClusterVersion format;                  // of the node's data directory and frames
};

struct DiskUse;
struct Frame;
class Context;
class Forming;
class Running;

class Node {
 public:
  Node(NodeConfig config, Environment environment);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Reads the data directory. Blocking; call it once, before anything else. After an error the node
  // must not run. Errors: kCorruption (damage), kMismatch (the directory of another node or
  // cluster), kDiverged (divergence_note.h), kLimit (the data does not fit into memory), kIo.
  Status open();

  // One frame from a peer, as received: any bytes are allowed. Entries share the buffer.
  void on_message(const SharedBytes& bytes);
  // Requires: the id is new since start-up. The key of a get or a put is not empty; key and value
  // are within limits.h; in `once`, session and number are not 0.
  void on_request(RequestId id, const Request& request);
  void on_disk_done(storage::DiskDone done);
  // It counts until the next call. A node that is still forming ignores it.
  void on_pressure(MemoryPressure pressure);

  void run_turn();

  // The latest time for the next turn if no input comes before, by this node's clock.
  Instant next_deadline() const;

  const NodeConfig& config() const { return config_; }
  // By this node's clock.
  Instant now() const;
  // Of the data directory.
  const storage::Identity& identity() const;
  // The current state. The next call to this node may change what the reference shows.
  const NodeView& view() const;
  bool stopped() const;
  // Why the node stopped; for a disk error, with file and offset. Requires: stopped().
  const Error& stop_reason() const;
  // It has stopped because its files are gone, so its memory may be the last copy of the data. Its
  // owner keeps it alive, and it still answers the requests of a local backup.
  bool is_stranded() const;
  // Whether the log or the store may have anything that a client has written.
  bool has_writes() const;
  // Whether the node is empty, knows of no cluster, and needs `vesperctl init`.
  bool awaits_init() const;
  // Whether the node is empty, and a member that is not in its list has called.
  bool was_called_by_later_member() const;
  // Whether a call for this other id, at the node's address, may be news for the node: that its
  // cluster exists, or that a later member has replaced it. Any other such call shows that two
  // lists of addresses differ.
  bool takes_call_for(NodeId member) const;
  // For checkers, right after open: the log with all its entries in memory. Blocking.
  // Requires: raft(). Errors: as WalReader::scan.
  Result<raft::Log> read_whole_log() const;
  // For the simulator and tests, right after a turn: checks what each part believes (verify.cc).
  void verify() const;
  // For tests and checkers, between turns. Null until the cluster is formed.
  const raft::Raft* raft() const;
  const kv::StateMachine* machine() const;
  Versions versions() const;
  // The cluster id in this node's frames. After a restore it differs from the id in the view
  // (core/node/members/lineage.h).
  ClusterId frame_cluster() const;
  MemoryUse memory() const;
  DiskUse disk_use() const;
  NodeCounts counts() const;
  ReplacementReport replacements() const;
  // The nodes of another cluster that have recently sent a frame, by their ids in that cluster.
  std::vector<NodeId> foreign_callers() const;
  const ReasonCounts& reasons() const;
  // Earlier revisions may soon be compacted automatically. Requires: machine().
  kv::Revision compaction_horizon() const;
  // A backup that takes the place of a promised snapshot, because the disk is full.
  std::optional<BackupOpened> offered_backup() const;

 private:
  Status check_identity() const;
  Status start_running();
  void on_files_gone(Error error);
  void begin_running(Instant now);
  bool is_of_this_list(const Frame& frame);

  const NodeConfig config_;
  const std::unique_ptr<Context> context_;
  const std::unique_ptr<Forming> forming_;
  std::unique_ptr<Running> running_;  // once the cluster is formed
};

}  // namespace vesper::node
