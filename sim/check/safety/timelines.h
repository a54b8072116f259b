// Checks the safety of a world with several clusters. A timeline is one history of the Raft log,
// begun by one leader. A data directory joins a timeline by taking entries from a leader of that
// timeline. Two restores of one backup have the same cluster id, so this checker goes by who votes
// for whom and who takes whose entries, and not by what nodes say about themselves.
//   lineages-mix          a directory takes entries or votes only within its cluster id, from only
//                         one directory of each node, and once it has applied an entry, only within
//                         its timeline
//   restored-state        a restored directory begins with the backup's contents, and a forced
//                         cluster with at least the revision that its node had on its disk;
//                         new_clusters.h has the other rules of this name
//   revision-once         a restored or forced cluster issues no revision that another timeline has
//                         issued, unless the operator has asked to keep the revision
//   covered-directory     a directory that a node has left for a late volume runs again only after
//                         an operator has decided so
//   one-cluster           an empty node listens for an election timeout before it bootstraps, and
//                         needs a request; SafetyChecker has the other rule of this name
// All other invariants are checked for each history by itself (sim/run/histories/histories.h).
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/store/state_machine.h"
#include "sim/check/safety/new_clusters.h"
#include "sim/check/violation.h"
#include "sim/world/config.h"
#include "sim/world/marks.h"

namespace vesper::sim {

class TimelineChecker final : public Checker {
 public:
  using TimelineId = StrongId<struct TimelineIdTag>;
  // A node's data directory within one cluster id.
  struct Directory {
    NodeId node;
    ClusterId cluster;
    Incarnation incarnation;
    VolumeId volume;
    // The round of restores that made this directory, counted from 1 for each cluster id; 0 if the
    // directory was not restored. A new round begins when a node of the current round is restored
    // again.
    std::uint32_t restore = 0;
    std::optional<TimelineId> timeline;
    bool is_forced = false;
    bool has_applied = false;
    bool is_damaged = false;
    bool is_wiped = false;
    bool is_left = false;                   // its node has given it up for a volume that covers it
    std::optional<StoreContents> promised;  // expected after a restore; cleared at the first start
    kv::Revision durable_revision = 0;
    std::set<Term> campaigns;
    // The directories with which this one has exchanged votes or entries.
    std::map<NodeId, Directory*> partners;
  };

  // `may_keep_revision`: some restore has `--bump-revision 0`.
  explicit TimelineChecker(std::size_t nodes, bool may_keep_revision = false);

  // The node's current directory, or nullptr if the node is in no cluster.
  const Directory* directory_of(NodeId node) const {
    const Directory* const own = machines_[node.value()].directory;
    return own != nullptr && own->node == node ? own : nullptr;
  }
  // Returns nullptr if no such directory has ever existed.
  const Directory* find(NodeId node, ClusterId cluster, Incarnation incarnation) const;
  // Whether a node was restored more than once with this cluster id.
  bool is_restored_again(ClusterId cluster) const;
  const Marks& marks() const { return marks_; }

  // A node has started with this state.
  void on_recovered(Instant at, const node::NodeView& view, const StoreContents& contents);

  void on_directory_restored(Instant at, const storage::Identity& identity,
                             const StoreContents& promised) override;
  void on_opened(Instant at, const node::Node& node) override;
  void on_volume(Instant at, NodeId node, VolumeId volume) override;
  bool follows_machines() const override { return true; }
  void on_swapped(Instant at, NodeId former, NodeId node) override;
  void on_namesake(std::optional<NodeId> machine) override {
    namesake_ = machine;
    has_namesakes_ = true;
  }
  void on_world(const WorldConfig& config) override { awaits_init_ = config.awaits_init(); }
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_start(Instant /*at*/, NodeId node, std::uint64_t /*life*/) override {
    machines_[node.value()].is_up = true;
  }
  void on_crash(Instant /*at*/, NodeId node) override {
    Machine& machine = machines_[node.value()];
    machine.process = nullptr;
    machine.revision = 0;
    machine.is_up = machine.has_stopped = false;
  }
  void on_wipe(Instant at, NodeId node) override;
  void on_damage(Instant at, NodeId node) override;
  void on_altered(Instant at, NodeId node) override;
  void on_fault(Instant at, const Fault& fault) override;
  void on_frame(Instant at, const FrameStep& step) override;
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;

 private:
  struct Machine {
    VolumeId volume;
    Directory* directory = nullptr;
    bool is_up = false;
    bool has_stopped = false;  // its node has stopped itself
    bool is_leaving = false;   // a mount has covered the directory of its running node
    Instant opened_at;         // by the node's clock
    const node::Node* process = nullptr;
    kv::Revision revision = 0;  // after the last entry that the process has applied
    // Replaced directories of other nodes, whose delayed frames have arrived since this node's last
    // turn.
    std::vector<Directory*> late_senders;
  };

  // The revisions that the writes of a timeline have had.
  struct Issued {
    bool is_recovered = false;  // the timeline began with a restore or a forced start
    bool has_skipped = false;   // a client has chosen the revision, perhaps from another timeline
    kv::Revision first = INT64_MAX;
    kv::Revision last = 0;
  };

  void on_issued(NodeId node, TimelineId timeline, kv::Revision revision);
  Machine& machine_of(const node::NodeView& view) {
    return machines_[namesake_.value_or(view.id).value()];
  }
  Directory& directory_in(const node::NodeView& view);
  void check_listening(const node::NodeView& founder);
  Directory* addressee(const Machine& machine, const raft::Message& reply);
  void on_leader(Directory& leader, const node::NodeView& view);
  void on_reply_of(const Machine& machine, const raft::Message& reply);
  void meet(Directory& one, Directory& other, bool takes_entries);

  std::deque<Directory> directories_;
  std::vector<Machine> machines_;
  std::optional<NodeId> namesake_;  // see WorldObserver::on_namesake
  bool has_namesakes_ = false;      // at some time of the run
  // Clusters in which a fault has changed a store, so that states differ within one timeline.
  std::set<ClusterId> altered_;
  bool awaits_init_ = false;
  std::set<VolumeId> asked_;  // whose directories were in use at a `vesperctl init`
  TimelineId next_timeline_;
  const bool may_keep_revision_;
  std::map<TimelineId, Issued> issued_;
  NewClusters new_clusters_;
  Marks marks_;
};

}  // namespace vesper::sim
