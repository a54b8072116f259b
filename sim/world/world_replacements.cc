// The part of World that simulates lost volumes, and nodes that run with --auto-replace.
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

}  // namespace

Member& WorldImpl::occupant(NodeId node) const {
  return member(member(member(node).origin).occupant);
}

void WorldImpl::restart_bootstrap(Member& stopped, const std::optional<node::Place>& place) {
  after(kSupervisorDelay, [this, &stopped, place, life = stopped.life] {
    if (stopped.life != life) return;
    crash(stopped, CrashLoss::kKeep, ProcessFault::Kind::kExited);
    // No empty node may run under the id of a member whose volume is only detached, because the
    // checkers still remember that member's log.
    const bool can_move = place && place->id.value() < members.size() && !member(place->id).node &&
                          !member(place->id).detached_volume;
    Member& next = can_move ? member(place->id) : stopped;
    if (&next != &stopped) {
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
    hand_operator_request(peer, node::ReplaceMember{lost, url, has_credentials}, then);
  });
}

void World::impersonate(NodeId node, bool has_credentials) {
  const NodeId lost = occupant_of(node);
  tell(ProcessFault{ProcessFault::Kind::kImpersonated, lost});
  for (const auto& each : WorldImpl::members)
    ask_to_replace(each->id, lost, has_credentials, [](const node::Answer&) {});
}

void World::lose_volume(NodeId node, bool may_return) {
  Member& machine = occupant(node);
  if (!has_begun(machine.id)) return;
  crash(machine.id);
  if (may_return && !machine.is_wiped) {
    machine.detached_volume = std::make_unique<SimDisk>(
        SimDisk::Options{machine.id, Random(config().seed), DiskSpec()}, machine);
    machine.detached_volume->take_files(machine.disk);
    machine.is_wiped = true;
    tell(ProcessFault{ProcessFault::Kind::kDetached, machine.id});
  } else {
    wipe_disk(machine);
  }
  restart(machine.id);
}

void World::return_volume(NodeId node) {
  const auto owner = std::ranges::find_if(WorldImpl::members, [&](const auto& each) {
    return each->origin == member(node).origin && each->detached_volume;
  });
  if (owner == WorldImpl::members.end()) return;
  Member& machine = **owner;
  Member& present = occupant(node);
  crash(present.id);
  if (&present != &machine) wipe_disk(present);
  if (!machine.detached_volume) return restart(machine.id);  // a `wipe` took effect with the crash
  machine.disk.take_files(*std::exchange(machine.detached_volume, nullptr));
  machine.is_wiped = false;
  member(machine.origin).occupant = machine.id;
  WorldImpl::marks.hit("old volume returned");
  restart(machine.id, ProcessFault::Kind::kReattached);
}

}  // namespace vesper::sim
