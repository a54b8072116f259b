// Gives each history of a run its own checkers (history_checks.h), and passes each event to the
// history of the data directory on which the event's process runs.
//
// Directories that are restored with one cluster id share a history, until a node is restored with
// that id a second time, which begins the next history. A forced node begins a history of its own,
// and so do empty nodes that bootstrap a cluster after all data has been missing. An empty
// directory counts for the newest history, and moves if it joins another one. Within a history an
// id names one directory. So if the id has a directory there already, on another volume, the
// checkers learn nothing of the empty one until it joins.
//
// The world names a machine by an id. A namesake (sim/world/world_members.cc) runs under another id
// than that, and the checkers of its history know it only by the id under which it runs.
//
// A history is unchecked in three cases, and is_checked() says so while one of its nodes runs:
// - it has forked: one of its members has joined another restore with the same cluster id. The
//   member's node then has two directories in that cluster, which Raft does not allow for;
// - the first of its members to start has lost its snapshot through damage;
// - a volume has been rolled back. sim/check/safety/old_copies.h has the invariants that remain.
#pragma once

#include <deque>
#include <functional>
#include <map>

#include "sim/run/histories/history_checks.h"
#include "sim/run/histories/operation_router.h"
#include "sim/world/world.h"

namespace vesper::sim {

class Histories final : public WorldObserver {
 public:
  struct History {
    explicit History(const HistoryChecks::Setup& setup) : checks(setup) {}

    HistoryChecks checks;
    Observers observers = checks.observers();  // empty once the history is unchecked
    ClusterId cluster;                         // 0 until the first directory has one
    std::vector<NodeId> restored;              // the nodes that were restored into it
    bool has_first_state = false;
    bool is_checked = true;
  };

  // If `may_branch` is false, each id must keep one volume and one history. The checkers then
  // observe the world directly, which is faster.
  Histories(const HistoryChecks::Setup& setup, bool may_branch);

  Observers observers() { return may_branch_ ? Observers{this} : all_.front().observers; }
  bool may_branch() const { return may_branch_; }
  // Oldest first. References stay valid.
  std::deque<History>& all() { return all_; }
  const std::deque<History>& all() const { return all_; }
  // Calls `then` for each history that begins from now on, before that history gets an event.
  void on_each_new(std::function<void(History&)> then) { on_new_ = std::move(then); }

  const History& history_of(NodeId node) const { return *nodes_[node.value()].history; }
  // Whether the process has moved to its history while it ran, so that the history has missed the
  // beginning of the calls that are open there.
  bool has_moved(NodeId node) const { return nodes_[node.value()].has_moved; }
  // Whether a directory of another history has the same cluster id.
  bool has_twin(const History& history) const;
  // The checked history to which all running members belong, if World::leader() and members()
  // describe it. Otherwise nullptr.
  HistoryChecks* only_running(const World& world) const {
    return !some_member_ || world.is_in_newest_cluster(*some_member_) ? only_running_ : nullptr;
  }
  // Whether all checkers apply to all running members.
  bool is_checked() const { return is_checked_; }
  const Violation* violation() const {
    for (const History& each : all_) {
      if (const Violation* const found = each.checks.violation()) return found;
    }
    return nullptr;
  }

  // --- Processes and their directories ---
  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_opened(Instant at, const node::Node& node) override;
  void on_renamed(Instant at, NodeId former, NodeId node) override;
  void on_volume(Instant at, NodeId node, VolumeId volume) override;
  bool follows_machines() const override { return true; }
  void on_swapped(Instant at, NodeId former, NodeId node) override;
  void on_namesake(std::optional<NodeId> machine) override {
    namesake_ = machine;
    has_namesakes_ = true;
  }
  void on_crash(Instant at, NodeId node) override;
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_wipe(Instant at, NodeId node) override;
  void on_damage(Instant at, NodeId node) override;
  void on_directory_restored(Instant at, const storage::Identity& identity,
                             const StoreContents& promised) override;
  void on_fault(Instant at, const Fault& fault) override;
  void on_clock_jumped(Instant at, Duration by) override;
  void on_frame(Instant at, const FrameStep& step) override;

  // --- Events of one node ---
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override {
    of(at, view).tell<&WorldObserver::on_ready>(at, view, ready);
  }
  void on_send(Instant at, const node::NodeView& view, const raft::Message& message) override {
    of(at, view).tell<&WorldObserver::on_send>(at, view, message);
  }
  void on_log_submitted(Instant at, const node::NodeView& view, std::uint64_t ticket,
                        WriteId last) override {
    of(at, view).tell<&WorldObserver::on_log_submitted>(at, view, ticket, last);
  }
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override {
    of(at, view).tell<&WorldObserver::on_applied>(at, view, entry, applied);
  }
  void on_restored(Instant at, const node::NodeView& view, LogPosition last,
                   std::uint64_t state_hash) override {
    of(at, view).tell<&WorldObserver::on_restored>(at, view, last, state_hash);
  }
  void on_configuration(Instant at, const node::NodeView& view, Index index,
                        const raft::Configuration& configuration) override {
    of(at, view).tell<&WorldObserver::on_configuration>(at, view, index, configuration);
  }
  void on_node_event(Instant at, const node::NodeEvent& event) override {
    of(at, event.view).tell<&WorldObserver::on_node_event>(at, event);
  }
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override {
    of(machine_of(node.view())).tell<&WorldObserver::on_turn_end>(at, node, disk);
  }
  void on_log_durable(Instant at, NodeId node, std::uint64_t ticket) override {
    tell<&WorldObserver::on_log_durable>(at, node, ticket);
  }
  void on_busy(Instant at, NodeId node, Duration lasts) override {
    tell<&WorldObserver::on_busy>(at, node, lasts);
  }
  void on_altered(Instant at, NodeId node) override { tell<&WorldObserver::on_altered>(at, node); }
  void on_corrupted(Instant at, NodeId from, NodeId to, ByteView frame, bool left_trace) override {
    of(to).tell<&WorldObserver::on_corrupted>(at, from, nodes_[to.value()].id, frame, left_trace);
  }
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override {
    operations_.on_reached(operation, clients_of(node));
    tell<&WorldObserver::on_submitted>(at, node, id, request, operation);
  }
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override {
    operations_.on_node_answer(answer, clients_of(node));
    tell<&WorldObserver::on_request_answered>(at, node, id, answer);
  }

  // --- Clients ---
  void on_invoke(Instant at, const Operation& operation) override {
    operations_.on_invoke(at, operation);
    operations_.on_reached(operation.id, clients_of(operation.node));
  }
  void on_retry(Instant at, OperationId id, NodeId node) override {
    operations_.on_retry(at, id, node);
  }
  void on_redirect(Instant at, OperationId id, NodeId node) override {
    operations_.on_redirect(at, id, node);
  }
  void on_register(Instant at, ClientId client, NodeId node) override {
    operations_.on_register(at, client, node);
  }
  void on_answer(Instant at, OperationId id, const node::Answer& answer) override {
    operations_.on_answer(at, id, answer);
  }
  void on_give_up(Instant at, OperationId id) override { operations_.on_give_up(at, id); }
  void on_try_end(Instant at, OperationId id) override { operations_.on_try_end(at, id); }

 private:
  // What a volume holds.
  struct Directory {
    History* history = nullptr;  // nullptr: the directory has joined no cluster
    NodeId node;
    ClusterId cluster;
    Incarnation incarnation;
    bool is_damaged = false;  // since a process last opened the directory
  };
  // What runs on the machine that an id names.
  struct Node {
    NodeId id;  // by which the checkers know the process
    VolumeId volume;
    History* history = nullptr;           // that gets the events of the process
    std::optional<std::uint64_t> life;    // of the process; none: it is down
    const node::Node* process = nullptr;  // once it has opened its directory
    bool is_member = false;               // the process runs on a directory of `history`
    bool is_aside = false;                // `history` has another directory or process with this id
    bool has_moved = false;
    bool was_seen_empty = false;  // by the checkers, when a process last opened the volume
    std::optional<DiskFilled> filled;
  };

  Directory& directory_of(NodeId node) { return directories_[nodes_[node.value()].volume]; }
  Observers& clients_of(NodeId node) { return nodes_[node.value()].history->observers; }
  Observers& of(NodeId node) { return nodes_[node.value()].is_aside ? nobody_ : clients_of(node); }
  template <auto kCall, class... Arguments>
  void tell(Instant at, NodeId node, const Arguments&... arguments) {
    of(node).tell<kCall>(at, nodes_[node.value()].id, arguments...);
  }
  NodeId machine_of(const node::NodeView& view) const { return namesake_.value_or(view.id); }
  // The observers of the directory that `view` shows. Moves the process to that history if needed.
  Observers& of(Instant at, const node::NodeView& view) {
    if (!nodes_[machine_of(view).value()].is_member) place(at, view);
    return of(machine_of(view));
  }
  // Whether the history has a directory of `id` that is not on the volume of `node`.
  bool has_other_directory(const History& history, NodeId id, NodeId node) const;
  // The id of the directory on the node's volume.
  NodeId owner_of(NodeId node) {
    const Directory& directory = directory_of(node);
    return directory.history != nullptr ? directory.node : node;
  }
  void place(Instant at, const node::NodeView& view);
  void begin(Instant at, NodeId node);
  void set_aside(Instant at, NodeId node);
  void forget_if_empty(Instant at, NodeId node);
  void tell_fault(Instant at, const History& history, Fault fault);
  History& history_for(Instant at, const node::NodeView& view);
  History& add_history(Instant at, ClusterId cluster);
  // The observers of the directory on the node's volume, whether or not a process runs.
  Observers& owners_of(NodeId node);
  void note_frame_cluster(NodeId node);
  void give_up(History& history);
  void survey();

  const HistoryChecks::Setup setup_;
  const bool may_branch_;
  std::deque<History> all_;
  History* newest_ = nullptr;  // but not one that was bootstrapped beside missing volumes
  std::vector<Node> nodes_;
  std::map<VolumeId, Directory> directories_;
  Observers nobody_;
  std::optional<NodeId> namesake_;  // see WorldObserver::on_namesake
  bool has_namesakes_ = false;      // at some time of the run
  bool allows_bootstrap_ = false;   // of the next new cluster
  OperationRouter operations_;
  std::map<ClusterId, History*> by_frame_cluster_;
  std::function<void(History&)> on_new_;
  HistoryChecks* only_running_ = nullptr;
  std::optional<NodeId> some_member_;  // that runs
  bool is_checked_ = true;
};

}  // namespace vesper::sim
