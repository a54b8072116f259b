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
    : setup_(setup), may_branch_(may_branch), machines_(setup.config.all_nodes()) {
  History& first = add_history({}, {});
  first.has_first_state = true;
  for (Machine& each : machines_) each.history = &first;
  only_running_ = &first.checks;
  using Of = WorldObserver;
  const bool misses_calls =
      hears_any<&Of::on_world, &Of::on_directory_restored, &Of::on_pause, &Of::on_request_taken,
                &Of::on_disk_error, &Of::on_clock_stopped, &Of::on_client_turn, &Of::on_call_step,
                &Of::on_client_step, &Of::on_reply, &Of::on_store_change, &Of::on_note,
                &Of::on_event_end>(first.observers);
  VESPER_CHECK(!misses_calls);
}

bool Histories::has_twin(const History& history) const {
  const auto is_of_twin = [&](const Directory& each) {
    return each.cluster == history.cluster && each.history != &history;
  };
  return std::ranges::any_of(machines_, [&](const Machine& each) {
    return std::ranges::any_of(each.directories, is_of_twin);
  });
}

// --- Histories ---

Histories::History& Histories::add_history(Instant at, ClusterId cluster) {
  History& added = all_.emplace_back(setup_);
  added.cluster = cluster;
  if (on_new_) on_new_(added);
  operations_.add(at, added.observers);
  for (const Machine& each : machines_) {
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
  for (NodeId node; node.value() < machines_.size(); node = node.next()) {
    const Machine& each = machines_[node.value()];
    if (!each.is_member) continue;
    some_member_ = node;
    are_several |= only != nullptr && only != each.history;
    only = each.history;
    is_checked_ &= each.history->is_checked && !each.has_moved;
  }
  only_running_ = only != nullptr && !are_several && only->is_checked ? &only->checks : nullptr;
  if (all_.size() == 1) only_running_ = &all_.front().checks;
}

// Two members work together only if their frames have the same cluster id. For restored members,
// that id is a hash of the directories that they know (core/node/members/lineage.h).
void Histories::note_frame_cluster(NodeId node) {
  const Machine& machine = machines_[node.value()];
  if (!machine.is_member || machine.process == nullptr || machine.process->raft() == nullptr)
    return;
  const auto known =
      by_frame_cluster_.try_emplace(machine.process->frame_cluster(), machine.history);
  if (known.first->second == machine.history) return;
  give_up(*known.first->second);
  give_up(*machine.history);
}

// --- Directories ---

void Histories::on_directory_restored(Instant at, const storage::Identity& identity,
                                      const StoreContents& /*promised*/) {
  on_wipe(at, identity.node);
  const auto latest =
      std::ranges::find(all_.rbegin(), all_.rend(), identity.cluster, &History::cluster);
  const bool joins = latest != all_.rend() && !raft::has(latest->restored, identity.node);
  History& history = joins ? *latest : add_history(at, identity.cluster);
  history.restored.push_back(identity.node);
  Machine& machine = machines_[identity.node.value()];
  machine.history = &history;
  machine.directories = {{identity.cluster, identity.incarnation, &history}};
}

Histories::History& Histories::history_for(Instant at, const node::NodeView& view) {
  Machine& machine = machines_[view.id.value()];
  const auto known =
      std::ranges::find(machine.directories, view.incarnation, &Directory::incarnation);
  if (known != machine.directories.end()) {
    if (known->cluster == view.cluster) return *known->history;
    // A forced directory keeps its incarnation, and is lost to its old cluster.
    History& old = *known->history;
    *known = {view.cluster, view.incarnation, &add_history(at, view.cluster)};
    old.observers.tell<&WorldObserver::on_wipe>(at, view.id);
    return *known->history;
  }
  // A cluster that empty nodes have bootstrapped stays in their history, whose invariant
  // `one-cluster` decides whether they were allowed to.
  History* joined = machine.history;
  for (History& each : all_) {
    if (each.cluster == view.cluster) joined = &each;
  }
  if (joined->cluster == ClusterId()) joined->cluster = view.cluster;
  machine.directories.push_back({view.cluster, view.incarnation, joined});
  return *joined;
}

// For the checkers, a process that moves ends in one history and starts in the other.
void Histories::place(Instant at, const node::NodeView& view) {
  Machine& machine = machines_[view.id.value()];
  History& from = *machine.history;
  machine.history = &history_for(at, view);
  machine.is_member = true;
  if (machine.history != &from) {
    from.observers.tell<&WorldObserver::on_crash>(at, view.id);
    if (machine.is_damaged) of(view.id).tell<&WorldObserver::on_damage>(at, view.id);
    of(view.id).tell<&WorldObserver::on_start>(at, view.id, machine.life.value());
    machine.has_moved = machine.process != nullptr;
    if (machine.has_moved) tell_opened(at, machine);
  }
  survey();
}

template <auto kCall>
void Histories::tell_owners(Instant at, NodeId node) {
  const Machine& machine = machines_[node.value()];
  for (const History& each : all_) {
    if (&each == machine.history ||
        std::ranges::count(machine.directories, &each, &Directory::history) > 0)
      each.observers.tell<kCall>(at, node);
  }
}

void Histories::on_wipe(Instant at, NodeId node) {
  tell_owners<&WorldObserver::on_wipe>(at, node);
  machines_[node.value()].directories.clear();
  machines_[node.value()].is_damaged = false;
}

void Histories::on_damage(Instant at, NodeId node) {
  tell_owners<&WorldObserver::on_damage>(at, node);
  machines_[node.value()].is_damaged = true;
}

// --- Processes ---

void Histories::on_start(Instant at, NodeId node, std::uint64_t life) {
  Machine& machine = machines_[node.value()];
  if (machine.directories.empty()) machine.history = &all_.back();
  machine.life = life;
  of(node).tell<&WorldObserver::on_start>(at, node, life);
}

void Histories::open(Instant at, const node::Node& node, bool is_off_volume) {
  Machine& machine = machines_[node.config().id.value()];
  of(at, node.view());
  machine.process = &node;
  machine.is_off_volume = is_off_volume;
  machine.is_damaged = false;
  if (machine.is_member && !std::exchange(machine.history->has_first_state, true)) {
    if (node.view().applied == Index()) return give_up(*machine.history);
    machine.history->checks.begin_with(at, node);
  }
  tell_opened(at, machine);
}

void Histories::tell_opened(Instant at, const Machine& machine) {
  const Observers& observers = machine.history->observers;
  if (machine.is_off_volume)
    return observers.tell<&WorldObserver::on_opened_off_volume>(at, *machine.process);
  observers.tell<&WorldObserver::on_opened>(at, *machine.process);
}

void Histories::on_stopped(Instant at, NodeId node, const Error& reason) {
  of(node).tell<&WorldObserver::on_stopped>(at, node, reason);
  machines_[node.value()].is_member = false;
  survey();
}

void Histories::on_crash(Instant at, NodeId node) {
  of(node).tell<&WorldObserver::on_crash>(at, node);
  Machine& machine = machines_[node.value()];
  machine.life.reset();
  machine.process = nullptr;
  machine.is_member = machine.has_moved = false;
  survey();
}

// --- The world ---

void Histories::on_fault(Instant at, const Fault& fault) {
  if (const auto* filled = std::get_if<DiskFilled>(&fault))
    machines_[filled->node.value()].filled = *filled;
  for (const History& each : all_) each.observers.tell<&WorldObserver::on_fault>(at, fault);
}

void Histories::on_clock_jumped(Instant at, Duration by) {
  for (const History& each : all_) each.observers.tell<&WorldObserver::on_clock_jumped>(at, by);
}

void Histories::on_frame(Instant at, const FrameStep& step) {
  const NodeId node = step.kind == FrameStep::Kind::kArrived ? step.to : step.from;
  if (all_.size() > 1) note_frame_cluster(node);
  of(node).tell<&WorldObserver::on_frame>(at, step);
}

}  // namespace vesper::sim
