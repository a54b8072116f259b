// The part of World that knows which id runs on which machine.
//
// A process takes the id that core chooses, such as a substitute's. For observers, the process of
// the former id then ends, and one with the new id starts.
//
// Two processes can have the same id at once: a restored cluster gives out the ids of the old one
// again, and an empty node that gets no answer may guess wrongly. The id then names the machine at
// which the newest cluster lists the id. The other process runs too, but is hidden: observers see
// its frames, and otherwise a process that is still starting.
#include "core/raft/raft.h"
#include "sim/world/named.h"
#include "sim/world/world.h"

namespace vesper::sim {

// --- Addresses ---

Machine& WorldImpl::machine_at(const raft::Member& listed) const {
  VESPER_CHECK(listed.id.value() < members.size());
  Machine& first = machine(first_machine_of(listed.id));
  if (listed.id.value() < config.nodes) return first;
  if (const auto asked = substitute_urls.find(listed.address); asked != substitute_urls.end())
    return machine(asked->second);
  return listed.address == name_of(listed.id) ? first : machine_of(listed.id);
}

// Like vesperd, a node sends to the address in its configuration, or else answers a caller.
Machine& WorldImpl::destination_of(const Machine& sender, NodeId to) const {
  if (!has_moved_ids) return machine(first_machine_of(to));
  const raft::Raft* const raft = sender.real_node().raft();
  if (const raft::Member* const listed = raft ? raft->configuration().find(to) : nullptr)
    return machine_at(*listed);
  if (const auto caller = sender.callers.find(to); caller != sender.callers.end())
    return machine(caller->second);
  const raft::Member* const listed = members_now.find(to);
  return listed != nullptr ? machine_at(*listed) : machine_of(to);
}

void World::start_spare(const raft::Member& listed) {
  Machine& spare = machine_at(listed);
  if (spare.has_begun()) return;
  tell(ProcessFault{ProcessFault::Kind::kStarted, listed.id});
  start_node(spare);
}

// --- Ids ---

bool WorldImpl::claim(Machine& machine, NodeId id) {
  if (id.value() >= members.size()) return false;
  Machine& holder = machine_of(id);
  if (&holder == &machine && machine.member == id) return true;
  has_moved_ids = true;
  if (&holder != &machine && holder.member == id && members[id.value()].has_begun) {
    const raft::Member* const listed = std::as_const(members_now).find(id);
    const bool is_its_own = listed != nullptr ? &machine_at(*listed) == &machine
                                              : !holder.node && has_data(machine.disk);
    if (!is_its_own) return false;
    // Observers cannot lose sight of a running process, so it restarts.
    const bool was_up = holder.node != nullptr;
    if (was_up) crash(holder, CrashLoss::kKeep, ProcessFault::Kind::kExited);
    const NodeId former = machine.member;
    const bool had_id = machine.has_begun();
    rename(machine, id);
    if (holder.member == id) rename(holder, had_id ? former : unused_id_for(holder));
    if (was_up) start_node(holder);
    return true;
  }
  rename(machine, id);
  return true;
}

// If a machine has an id other than its first, some id is left that was used and is not any more.
NodeId WorldImpl::unused_id_for(const Machine& machine) const {
  std::optional<NodeId> found;
  for (NodeId id; id.value() < members.size(); id = id.next()) {
    if (machine_of(id).member != id && (!found || &machine_of(id) == &machine)) found = id;
  }
  return found.value();
}

// Requires: the machine is down, or its node is not opened yet.
void WorldImpl::rename(Machine& machine, NodeId id) {
  const NodeId former = std::exchange(machine.member, id);
  Member& taken = members[id.value()];
  taken.machine = machine.id;
  // An empty directory lacks nothing of a member that has not begun.
  if (!has_data(machine.disk)) machine.volume.is_wiped = taken.has_begun && former != id;
  taken.has_begun = true;
  machine.disk.set_node(id);
  ++members_version;
  note_roles_changed();
  if (machine.node) {
    if (direct_clients != nullptr) direct_clients->on_disconnect(former);
    tell(ProcessFault{ProcessFault::Kind::kExited, former});
    observers.tell<&WorldObserver::on_crash>(now, former);
  }
  observers.tell<&WorldObserver::on_renamed>(now, former, id);
  observers.tell<&WorldObserver::on_volume>(now, id, machine.volume.id);
  if (!machine.node) return;
  tell(ProcessFault{ProcessFault::Kind::kStarted, id});
  observers.tell<&WorldObserver::on_start>(now, id, machine.life);
}

// --- Hidden processes ---

Status WorldImpl::open_hidden(Machine& machine, const node::NodeConfig& node_config) {
  static node::Observer nobody;
  has_moved_ids = true;
  machine.hidden = std::make_unique<node::Node>(
      node_config, node::Environment{machine.clock, machine, machine.disk, machine, nobody,
                                     random_of(config, machine)});
  const Status opened = machine.hidden->open();
  note_misdeeds(machine);
  if (!opened.ok()) return opened.error();
  machine.host->process().on_node_started();
  marks.hit("two processes with one id");
  take_turn(machine);
  if (config.node.auto_replaces || has_data(machine.disk)) return {};
  // The operator sees that the new member does not join, and uses the command that was printed.
  after(config.node.raft.election_timeout_max, [this, &machine, life = machine.life] {
    if (machine.life != life) return;
    machine.starts.has_printed_command = true;
    start_again(machine, NewStart::kBySupervisor);
  });
  return {};
}

void WorldImpl::end_hidden_turn(Machine& machine) {
  node::Node& node = *machine.hidden;
  node.run_turn();
  if (node.raft() != nullptr) {
    // A cluster lets only one directory use each id. Two restores differ in their frames.
    const Machine* const other = process_of(node.config().id);
    VESPER_CHECK(disasters.count > 0);
    VESPER_CHECK(other == nullptr || other->node->frame_cluster() != node.frame_cluster() ||
                 other->node->view().applied == other->node->view().base);
    observers.tell<&WorldObserver::on_hidden_member>(now, node.view().cluster);
  }
  if (!node.stopped()) return arm_timer(machine);
  note_misdeeds(machine);
  if (!machine.has_stopped) note_stop(machine, node.stop_reason());
}

bool World::has_hidden_member() const {
  return has_moved_ids && std::ranges::any_of(machines, [](const auto& each) {
           return each->hidden && each->hidden->raft() != nullptr && !each->has_stopped;
         });
}

// --- Automatic replacements ---

void WorldImpl::ask_to_replace(NodeId peer, NodeId lost, bool has_credentials,
                               const std::function<void(const node::Answer&)>& then) {
  const Machine* const asked = process_of(peer);
  if (asked == nullptr || !asked->runs() || lost.value() >= members.size()) return;
  receive(peer, [=, this] {
    const raft::Raft* const raft = asked->node->raft();
    if (raft != nullptr && raft->configuration().next_id().value() >= members.size())
      return then(node::Impossible{"the scenario has no spare left for a new id"});
    const raft::Member* const listed = raft != nullptr ? raft->configuration().find(lost) : nullptr;
    const MachineId at = (listed != nullptr ? machine_at(*listed) : machine_of(lost)).id;
    const NodeId first = first_id_of(at);
    std::string url = config.named ? founder_urls(first).front() : name_of(first);
    if (listed != nullptr && !listed->address.empty()) url = listed->address;
    substitute_urls[url] = substitute_urls[name_of(first)] = at;
    has_moved_ids = true;
    hand_operator_request(peer, node::ReplaceMember{lost, url, has_credentials}, then);
  });
}

void World::impersonate(NodeId node, bool has_credentials) {
  const NodeId lost = present_id(node);
  tell(ProcessFault{ProcessFault::Kind::kImpersonated, lost});
  for (NodeId peer; peer.value() < config().all_nodes(); peer = peer.next())
    ask_to_replace(peer, lost, has_credentials, [](const node::Answer&) {});
}

}  // namespace vesper::sim
