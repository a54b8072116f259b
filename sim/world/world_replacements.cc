// The part of World that simulates lost and late volumes, and nodes that run with --auto-replace.
//
// A real machine gets a new id when it replaces its member, but a simulated machine has one id for
// the whole run. So the process moves with its files to the spare machine that has the new id. All
// machines with the same Member::origin stand for one address, and only one of them, the occupant,
// can run.
#include "sim/world/named.h"
#include "sim/world/world.h"

namespace vesper::sim {

namespace {

constexpr Duration kSupervisorDelay = Duration::milliseconds(20);

// Whether a substitute may take the machine's id. The id of a member whose volume is only detached
// is not free, because the checkers still remember that member's log.
bool is_vacant(const Member& machine) {
  return !machine.detached_volume && !has_data(machine.disk);
}

}  // namespace

Member& WorldImpl::occupant(NodeId node) const {
  return member(member(member(node).origin).occupant);
}

NodeId WorldImpl::origin_of(const raft::Member& listed) const {
  if (listed.id.value() >= members.size()) return listed.id;
  const Member& machine = member(listed.id);
  // A restored cluster assigns ids again, so a substitute's machine may have run elsewhere before.
  if (const auto asked = substitute_urls.find(listed.address);
      asked != substitute_urls.end() && asked->second != machine.origin && is_vacant(machine))
    return asked->second;
  if (machine.life > 0 || !config.node.auto_replaces) return machine.origin;
  for (const auto& each : members) {
    if (listed.address == name_of(each->id) || listed.address == founder_urls(each->id).front())
      return each->origin;
  }
  return listed.id;
}

void WorldImpl::restart_bootstrap(Member& stopped, const std::optional<node::Place>& place) {
  after(kSupervisorDelay, [this, &stopped, place, life = stopped.life] {
    if (stopped.life != life) return;
    const bool is_covered = stopped.disk.is_covered();
    crash(stopped, CrashLoss::kKeep, ProcessFault::Kind::kExited);
    if (is_covered) return;  // the crash has planned a start on the volume
    const bool can_move = place && place->id.value() < members.size() &&
                          is_vacant(member(place->id)) &&
                          (!member(place->id).node || member(place->id).has_stopped);
    Member& next = can_move ? member(place->id) : stopped;
    if (&next != &stopped) {
      if (next.node) crash(next, CrashLoss::kKeep, ProcessFault::Kind::kExited);
      next.origin = stopped.origin;
      member(next.origin).occupant = next.id;
      member(next.origin).starts.place = place;
      next.disk.take_files(stopped.disk);
    }
    tell(ProcessFault{
        next.life == 0 ? ProcessFault::Kind::kStarted : ProcessFault::Kind::kRestarted, next.id});
    start_node(next);
  });
}

void WorldImpl::ask_to_replace(NodeId peer, NodeId lost, bool has_credentials,
                               const std::function<void(const node::Answer&)>& then) {
  if (!member(peer).runs() || lost.value() >= members.size()) return;
  receive(peer, [=, this] {
    const raft::Raft* const raft = member(peer).node->raft();
    if (raft != nullptr && raft->configuration().next_id().value() >= members.size())
      return then(node::Impossible{"the scenario has no spare machine left for a new id"});
    const NodeId origin = member(lost).origin;
    const raft::Member* const listed = raft != nullptr ? raft->configuration().find(lost) : nullptr;
    std::string url = config.named ? founder_urls(origin).front() : name_of(origin);
    if (listed != nullptr && !listed->address.empty()) url = listed->address;
    substitute_urls[url] = substitute_urls[name_of(origin)] = origin;
    hand_operator_request(peer, node::ReplaceMember{lost, url, has_credentials}, then);
  });
}

void World::impersonate(NodeId node, bool has_credentials) {
  const NodeId lost = occupant_of(node);
  tell(ProcessFault{ProcessFault::Kind::kImpersonated, lost});
  for (const auto& each : WorldImpl::members)
    ask_to_replace(each->id, lost, has_credentials, [](const node::Answer&) {});
}

// --- Volumes ---

void WorldImpl::detach_volume(Member& machine) {
  machine.detached_volume = std::make_unique<SimDisk>(
      SimDisk::Options{machine.id, Random(config.seed), DiskSpec()}, machine);
  machine.detached_volume->take_files(machine.disk);
  machine.is_wiped = true;
  tell(ProcessFault{ProcessFault::Kind::kDetached, machine.id});
}

Member* WorldImpl::volume_owner(NodeId node) const {
  const auto owner = std::ranges::find_if(members, [&](const auto& each) {
    return each->origin == member(node).origin && each->detached_volume;
  });
  return owner == members.end() ? nullptr : owner->get();
}

void WorldImpl::attach_volume(Member& owner) {
  Member& present = occupant(owner.id);
  Member& origin = member(owner.origin);
  if (&present != &owner) {
    // The simulator keeps only a directory that has joined the cluster.
    if (has_data(present.disk)) {
      origin.beside_volume = present.id;
    } else {
      wipe_disk(present);
    }
  }
  owner.disk.take_files(*std::exchange(owner.detached_volume, nullptr));
  owner.is_wiped = false;
  origin.volume_return.reset();
  origin.occupant = owner.id;
  marks.hit("old volume returned");
}

// The supervisor starts the process again, and the path now leads to the volume.
void WorldImpl::uncover(Member& stopped) {
  stopped.disk.set_covered(false);
  if (Member* const owner = volume_owner(stopped.id)) attach_volume(*owner);
  after(kSupervisorDelay, [this, &next = occupant(stopped.id), life = occupant(stopped.id).life] {
    if (next.life != life || &occupant(next.id) != &next) return;
    tell(ProcessFault{ProcessFault::Kind::kReattached, next.id});
    start_node(next);
  });
}

void World::lose_volume(NodeId node, bool may_return) {
  if (!has_begun(occupant_of(node))) return;
  crash(occupant_of(node));
  Member& machine = occupant(node);  // after a late mount, the crash has changed the occupant
  may_return && !machine.is_wiped ? detach_volume(machine) : wipe_disk(machine);
  restart(machine.id);
}

void World::return_volume(NodeId node) {
  if (volume_owner(node) == nullptr) return;
  crash(occupant_of(node));
  if (Member* const owner = volume_owner(node)) {  // a `wipe` may have taken effect with the crash
    if (owner != &occupant(node)) wipe_disk(occupant(node));
    attach_volume(*owner);
  }
  restart(occupant_of(node), ProcessFault::Kind::kReattached);
}

void World::discard_unjoined_volume(NodeId node) {
  Member& machine = member(node);
  if (!machine.is_off_volume() || has_data(*machine.detached_volume)) return;
  const bool was_up = is_up(node);
  crash(node);
  wipe_disk(machine);
  if (was_up) restart(node);
}

void World::leave_volume(NodeId node, VolumeReturn how) {
  if (volume_owner(node) != nullptr || !has_data(occupant(node).disk)) return;
  crash(occupant_of(node));
  if (has_data(occupant(node).disk)) {  // a `wipe` may have taken effect with the crash
    detach_volume(occupant(node));
    Member& origin = member(member(node).origin);
    origin.volume_return = how;
    origin.occupant = std::exchange(origin.beside_volume, std::nullopt).value_or(origin.occupant);
  }
  restart(occupant_of(node));
}

void World::regain_volume(NodeId node, VolumeReturn how) {
  Member& present = occupant(node);
  if (member(present.origin).volume_return != how) return;
  member(present.origin).volume_return.reset();
  if (volume_owner(node) == nullptr) return;
  if (how == VolumeReturn::kByRestart) {
    crash(present.id);
    if (Member* const owner = volume_owner(node)) attach_volume(*owner);
    return restart(occupant_of(node), ProcessFault::Kind::kReattached);
  }
  tell(ProcessFault{ProcessFault::Kind::kMounted, present.id});
  present.disk.set_covered(true);
  if (present.node == nullptr) return uncover(present);
  // A supervisor restarts a process that has exited, and a stranded node does not exit.
  if (present.has_stopped && !present.node->is_stranded()) restart_bootstrap(present, std::nullopt);
}

}  // namespace vesper::sim
