// Records which marks (sim/world/marks.h) a run reaches. It is an observer of the runner, not a
// checker.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "sim/world/marks.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class World;

class Marker final : public WorldObserver {
 public:
  explicit Marker(std::size_t nodes) : seen_(nodes) {}

  // From now on it counts the transient states that faults strike. The world must outlive this.
  void watch(const World& world) { world_ = &world; }
  // The marks that this observer saw, and those that the world counted.
  Marks marks(const World& world) const;

  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_opened(Instant at, const node::Node& node) override;
  void on_crash(Instant at, NodeId node) override;
  void on_wipe(Instant, NodeId node) override { seen(node).is_wiped = true; }
  void on_altered(Instant, NodeId) override { marks_.hit("state altered on purpose"); }
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_pause(Instant, NodeId) override { marks_.hit("pause"); }
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_send(Instant at, const node::NodeView& view, const raft::Message& message) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_restored(Instant at, const node::NodeView& view, LogPosition last,
                   std::uint64_t state_hash) override;
  void on_configuration(Instant at, const node::NodeView& view, Index index,
                        const raft::Configuration& configuration) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_invoke(Instant, const Operation&) override { ++open_operations_; }
  void on_answer(Instant at, OperationId id, const node::Answer& answer) override;
  void on_redirect(Instant, OperationId, NodeId) override { marks_.hit("answer: redirect"); }
  void on_give_up(Instant, OperationId) override { --open_operations_; }
  void on_fault(Instant at, const Fault& fault) override;
  void on_disk_error(Instant at, NodeId node, DiskOperation operation) override;

 private:
  // The snapshot that a leader sends to one follower.
  struct Sent {
    raft::SnapshotId snapshot;
    std::uint64_t next = 0;
  };
  // What was seen in one life of a node.
  struct Seen {
    bool is_up = false;
    bool is_wiped = false;                    // in any life
    std::optional<DiskOperation> disk_error;  // the last disk operation that failed
    Index base;
    std::optional<raft::Configuration> configuration;
    Index configuration_index;
    Index restored;  // the last entry of the last installed snapshot
    bool is_all_cut = false;
    std::uint64_t lease_reads = 0;
    std::uint64_t follower_reads = 0;
    std::uint64_t checks = 0;
    std::map<NodeId, Sent> sent;
  };
  Seen& seen(NodeId node) { return seen_[node.value()]; }
  void see(const node::NodeView& view);
  void see_change(const raft::Configuration& before, const raft::Configuration& now);
  void see_role(const node::NodeView& view);
  void see_piece(const raft::Message& message, const raft::SnapshotRequest& piece);

  const World* world_ = nullptr;
  std::vector<Seen> seen_;
  Marks marks_;
  Term leader_term_;  // the highest term that had a leader
  std::uint64_t open_operations_ = 0;
};

}  // namespace vesper::sim
