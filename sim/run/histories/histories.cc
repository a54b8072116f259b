#include "sim/run/histories/histories.h"

#include <algorithm>

namespace vesper::sim {

namespace {

// Whether a checker overrides a call that Histories does not pass on.
template <auto... kCalls>
bool hears_any(const Observers& observers) {
  return (observers.is_heard<kCalls>() || ...);
}

}  // namespace

Histories::Histories(const HistoryChecks::Setup& setup, bool may_branch)
    : setup_(setup), may_branch_(may_branch) {
  History& first = add_history({}, {});
  first.has_first_state = true;
  newest_ = &first;
  for (std::uint32_t id = 0; id < setup.config.all_nodes(); ++id)
    nodes_.push_back({.id = NodeId(id), .volume = VolumeId(id), .history = &first});
  only_running_ = &first.checks;
  using Of = WorldObserver;
  const bool misses_calls =
      hears_any<&Of::on_world, &Of::on_directory_restored, &Of::on_pause, &Of::on_request_taken,
                &Of::on_disk_error, &Of::on_clock_stopped, &Of::on_client_turn, &Of::on_call_step,
                &Of::on_client_step, &Of::on_reply, &Of::on_store_change, &Of::on_note,
                &Of::on_event_end, &Of::on_renamed, &Of::on_volume, &Of::on_swapped,
                &Of::on_skipped_turn, &Of::on_refused_connection>(first.observers);
  VESPER_CHECK(!misses_calls);
}

bool Histories::has_twin(const History& history) const {
  return std::ranges::any_of(directories_, [&](const auto& each) {
    const Directory& directory = each.second;
    return directory.history != nullptr && directory.history != &history &&
           directory.cluster == history.cluster;
  });
}

// --- Histories ---

Histories::History& Histories::add_history(Instant at, ClusterId cluster) {
  History& added = all_.emplace_back(setup_);
  added.cluster = cluster;
  if (on_new_) on_new_(added);
  operations_.add(at, added.observers);
  for (const Node& each : nodes_) {
    if (each.filled) added.observers.tell<&WorldObserver::on_fault>(at, Fault(*each.filled));
  }
  return added;
}

void Histories::give_up(History& history) {
  history.is_checked = false;
  history.observers = {};
  survey();
}

void Histories::survey() {
  History* only = nullptr;
  bool are_several = false;
  is_checked_ = true;
  some_member_.reset();
  for (NodeId node; node.value() < nodes_.size(); node = node.next()) {
    const Node& each = nodes_[node.value()];
    if (!each.is_member) continue;
    some_member_ = node;
    are_several |= only != nullptr && only != each.history;
    only = each.history;
    is_checked_ &= each.history->is_checked && !each.has_moved;
  }
  only_running_ = only != nullptr && !are_several && only->is_checked ? &only->checks : nullptr;
  if (all_.size() == 1 && all_.front().is_checked) only_running_ = &all_.front().checks;
}

// Two members work together only if their frames have the same cluster id. For restored members,
// that id is a hash of the directories that they know (core/node/members/lineage.h).
void Histories::note_frame_cluster(NodeId node) {
  const Node& running = nodes_[node.value()];
  if (!running.is_member || running.process == nullptr || running.process->raft() == nullptr)
    return;
  const auto known =
      by_frame_cluster_.try_emplace(running.process->frame_cluster(), running.history);
  if (known.first->second == running.history) return;
  give_up(*known.first->second);
  give_up(*running.history);
}

// --- Directories ---

void Histories::on_directory_restored(Instant at, const storage::Identity& identity,
                                      const StoreContents& /*promised*/) {
  on_wipe(at, identity.node);
  const auto latest =
      std::ranges::find(all_.rbegin(), all_.rend(), identity.cluster, &History::cluster);
  const bool joins = latest != all_.rend() && !raft::has(latest->restored, identity.node);
  History& history = joins ? *latest : *(newest_ = &add_history(at, identity.cluster));
  history.restored.push_back(identity.node);
  nodes_[identity.node.value()].history = &history;
  directory_of(identity.node) = {&history, identity.node, identity.cluster, identity.incarnation};
}

Histories::History& Histories::history_for(Instant at, const node::NodeView& view) {
  const NodeId node = machine_of(view);
  Directory& directory = directory_of(node);
  const bool is_known = directory.history != nullptr && directory.incarnation == view.incarnation;
  if (is_known && directory.cluster == view.cluster) return *directory.history;
  History* joined = nullptr;
  if (is_known) {
    // A forced directory keeps its incarnation, and is lost to its old cluster.
    directory.history->observers.tell<&WorldObserver::on_wipe>(at, view.id);
    joined = newest_ = &add_history(at, view.cluster);
  }
  for (History& each : all_) {
    if (each.cluster == view.cluster) joined = &each;
  }
  if (joined == nullptr && std::exchange(allows_bootstrap_, false)) {
    joined = &add_history(at, view.cluster);
    joined->has_first_state = true;
    if (nodes_[node.value()].volume.value() < nodes_.size()) newest_ = joined;
  }
  // Any other cluster that empty nodes have bootstrapped stays in their history, whose invariant
  // `one-cluster` decides whether they were allowed to.
  if (joined == nullptr) joined = nodes_[node.value()].history;
  if (joined->cluster == ClusterId()) joined->cluster = view.cluster;
  directory = {joined, view.id, view.cluster, view.incarnation, directory.is_damaged};
  return *joined;
}

bool Histories::has_other_directory(const History& history, NodeId id, NodeId node) const {
  return std::ranges::any_of(directories_, [&](const auto& each) {
    return each.second.history == &history && each.second.node == id &&
           each.first != nodes_[node.value()].volume;
  });
}

// For the checkers, a process that moves ends in one history and starts in the other.
void Histories::place(Instant at, const node::NodeView& view) {
  const NodeId machine = machine_of(view);
  Node& node = nodes_[machine.value()];
  if (node.id != view.id) set_aside(at, machine);
  if (view.cluster == ClusterId()) return;
  Observers& before = of(machine);
  node.id = view.id;
  node.history = &history_for(at, view);
  node.is_member = true;
  node.is_aside = false;
  for (NodeId other; other.value() < nodes_.size(); other = other.next()) {
    const Node& each = nodes_[other.value()];
    if (each.id == view.id && each.history == node.history && !each.is_member) set_aside(at, other);
  }
  if (Observers& now = of(machine); &now != &before) {
    before.tell<&WorldObserver::on_crash>(at, view.id);
    // The id is free again in the history that has seen the directory while it was empty.
    if (std::exchange(node.was_seen_empty, false))
      before.tell<&WorldObserver::on_wipe>(at, view.id);
    // The checkers report a second directory as such, and not as a log that has lost entries.
    if (has_other_directory(*node.history, view.id, machine))
      now.tell<&WorldObserver::on_wipe>(at, view.id);
    if (directory_of(machine).is_damaged) now.tell<&WorldObserver::on_damage>(at, view.id);
    begin(at, machine);
    node.has_moved = node.process != nullptr;
    if (node.has_moved) now.tell<&WorldObserver::on_opened>(at, *node.process);
  }
  survey();
}

void Histories::begin(Instant at, NodeId node) {
  const Node& starting = nodes_[node.value()];
  if (starting.id != node && starting.filled) tell_fault(at, *starting.history, *starting.filled);
  tell<&WorldObserver::on_start>(at, node, starting.life.value());
}

// For the checkers, the process ends. It starts again if it joins a history.
void Histories::set_aside(Instant at, NodeId node) {
  if (!nodes_[node.value()].life) return;
  tell<&WorldObserver::on_crash>(at, node);
  nodes_[node.value()].is_aside = true;
}

Observers& Histories::owners_of(NodeId node) {
  if (History* const owner = directory_of(node).history) return owner->observers;
  History& present = *nodes_[node.value()].history;
  return has_other_directory(present, node, node) ? nobody_ : present.observers;
}

// The checkers forget an empty directory that leaves the path, because the id is still free.
void Histories::forget_if_empty(Instant at, NodeId node) {
  if (std::exchange(nodes_[node.value()].was_seen_empty, false) && !directory_of(node).history)
    owners_of(node).tell<&WorldObserver::on_wipe>(at, node);
}

void Histories::on_volume(Instant at, NodeId node, VolumeId volume) {
  forget_if_empty(at, node);
  nodes_[node.value()].volume = volume;
}

void Histories::on_wipe(Instant at, NodeId node) {
  owners_of(node).tell<&WorldObserver::on_wipe>(at, owner_of(node));
  directory_of(node) = {};
}

void Histories::on_damage(Instant at, NodeId node) {
  owners_of(node).tell<&WorldObserver::on_damage>(at, owner_of(node));
  directory_of(node).is_damaged = true;
}

// --- Processes ---

void Histories::on_renamed(Instant at, NodeId former, NodeId node) {
  if (std::optional<DiskFilled> filled = nodes_[former.value()].filled) {
    filled->node = node;
    on_fault(at, *filled);
  }
}

void Histories::on_swapped(Instant at, NodeId former, NodeId node) {
  has_namesakes_ = true;
  if (directory_of(node).history == nullptr) set_aside(at, node);
  for (const NodeId each : {former, node}) forget_if_empty(at, each);
  std::swap(nodes_[former.value()], nodes_[node.value()]);
  for (const NodeId each : {former, node}) {
    std::optional<DiskFilled> filled = nodes_[each.value()].filled;
    if (!filled) continue;
    filled->node = each;
    on_fault(at, *filled);
  }
  survey();
}

void Histories::on_start(Instant at, NodeId id, std::uint64_t life) {
  Node& node = nodes_[id.value()];
  const Directory& directory = directory_of(id);
  node.id = owner_of(id);
  node.history = directory.history != nullptr ? directory.history : newest_;
  node.is_aside = directory.history == nullptr && has_other_directory(*node.history, id, id);
  node.life = life;
  begin(at, id);
}

void Histories::on_opened(Instant at, const node::Node& process) {
  const NodeId id = machine_of(process.view());
  Node& node = nodes_[id.value()];
  of(at, process.view());
  node.process = &process;
  node.was_seen_empty = !node.is_member && !node.is_aside;
  directory_of(id).is_damaged = false;
  if (node.is_member && !std::exchange(node.history->has_first_state, true)) {
    if (process.view().applied == Index()) return give_up(*node.history);
    node.history->checks.begin_with(at, process);
  }
  of(id).tell<&WorldObserver::on_opened>(at, process);
}

void Histories::on_stopped(Instant at, NodeId node, const Error& reason) {
  // A damaged volume of another history may have appeared while the process was starting.
  const Directory& directory = directory_of(node);
  if (directory.is_damaged && directory.history != nodes_[node.value()].history)
    tell<&WorldObserver::on_damage>(at, node);
  tell<&WorldObserver::on_stopped>(at, node, reason);
  nodes_[node.value()].is_member = false;
  survey();
}

void Histories::on_crash(Instant at, NodeId node) {
  tell<&WorldObserver::on_crash>(at, node);
  Node& running = nodes_[node.value()];
  running.life.reset();
  running.process = nullptr;
  running.is_member = running.has_moved = false;
  survey();
}

// --- The world ---

void Histories::on_fault(Instant at, const Fault& fault) {
  if (const auto* filled = std::get_if<DiskFilled>(&fault))
    nodes_[filled->node.value()].filled = *filled;
  if (const auto* process = std::get_if<ProcessFault>(&fault)) {
    allows_bootstrap_ |= process->kind == ProcessFault::Kind::kBootstrapped;
    if (process->kind == ProcessFault::Kind::kRolledBack) {
      for (History& each : all_) give_up(each);
    }
  }
  for (const History& each : all_) tell_fault(at, each, fault);
}

// A fault names a machine, and the checkers of a history need the id of the directory there.
void Histories::tell_fault(Instant at, const History& history, Fault fault) {
  const auto concerns_history = [&](auto& struck) {
    if constexpr (requires { struck.node; }) {
      if (directory_of(struck.node).history != &history) {
        return std::ranges::none_of(nodes_, [&](const Node& each) {
          return each.is_member && each.history == &history && each.id == struck.node;
        });
      }
      struck.node = owner_of(struck.node);
    }
    return true;
  };
  if (!has_namesakes_ || std::visit(concerns_history, fault))
    history.observers.tell<&WorldObserver::on_fault>(at, fault);
}

void Histories::on_clock_jumped(Instant at, Duration by) {
  for (const History& each : all_) each.observers.tell<&WorldObserver::on_clock_jumped>(at, by);
}

void Histories::on_frame(Instant at, const FrameStep& step) {
  const NodeId node = step.kind == FrameStep::Kind::kArrived ? step.to : step.from;
  if (all_.size() > 1) note_frame_cluster(node);
  if (!has_namesakes_) return of(node).tell<&WorldObserver::on_frame>(at, step);
  FrameStep by_ids = step;
  if (const auto frame = node::decode_frame(SharedBytes::copy_of(step.bytes));
      frame.ok() && !step.is_corrupt)
    by_ids.from = frame.value().from;
  if (step.kind == FrameStep::Kind::kArrived) by_ids.to = nodes_[node.value()].id;
  of(node).tell<&WorldObserver::on_frame>(at, by_ids);
}

}  // namespace vesper::sim
