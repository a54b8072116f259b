// The part of World that simulates cloned and moved machines. Every address of a member leads to
// the member's machine, except the addresses that the member has moved away from and the address of
// the member's clone. A node's Roster decides which process counts as a member. The simulator
// consults the Roster only for frames from or to a cloned or moved member, because for other
// members there is no choice. A handshake takes no time. A process keeps its ProcessId across
// restarts, so that delayed frames from before a restart still arrive.
#include <fmt/format.h>

#include "sim/world/clone.h"
#include "sim/world/named.h"
#include "sim/world/world.h"

namespace vesper::sim {

node::PeerClaim WorldImpl::new_site(NodeId id) {
  const node::ProcessId process(++sites);
  return {id, process, fmt::format("{}@site{}", name_of(id), process.value())};
}

// Fills in missing addresses, because in vesperd the first membership change records the addresses
// of all members.
void Machine::meet(const node::AddressRecord& record) {
  std::vector<std::string> addresses;
  for (const auto& each : world_.machines) addresses.push_back(name_of(first_id_of(each->id)));
  node::AddressRecord whole = record;
  whole.members.fill_addresses(addresses);
  roster.meet(std::move(whole));
}

// Every peer that has been started counts as having dialled, unless its address leads nowhere.
node::Dials Machine::dials() {
  node::Dials dials;
  for (const auto& peer : world_.machines) {
    const raft::Urls urls = peer->roster.urls_of(member);
    if (peer->id != id && !urls.empty() && !left_urls.contains(urls.front()))
      dials[peer->member] = urls.front();
  }
  return dials;
}

// Like vesperd, connects to the first of the peer's addresses at which a process answers.
const node::PeerClaim* WorldImpl::dial(Machine& from, NodeId to, const Machine& at) {
  const Clone* const clone = members[to.value()].clone.get();
  for (const std::string& url : from.roster.urls_of(to)) {
    const bool is_of_clone = clone != nullptr && url == clone->claim().url;
    const bool answers = is_of_clone ? clone->reaches(from.id)
                                     : !at.left_urls.contains(url) && at.runs() &&
                                           (at.site.id == to || !at.real_node().raft()) &&
                                           links.passes(from.id, at.id);
    if (!answers) continue;
    const node::PeerClaim& answerer = is_of_clone ? clone->claim() : at.site;
    from.roster.on_answer(to, url, answerer.process);
    return &answerer;
  }
  return nullptr;
}

bool WorldImpl::admits(Machine& receiver, const node::PeerClaim& caller,
                       const node::AddressRecord& record) {
  receiver.roster.on_call(caller);
  receiver.roster.learn(record);
  dial(receiver, caller.id, destination_of(receiver, caller.id));
  const bool is_admitted = receiver.roster.admits(caller, now);
  receiver.roster.verify();
  return is_admitted;
}

void World::clone(NodeId node, NodeId beside) {
  Machine& original = machine_of(node);
  if (!is_up(node) || !original.runs() || original.node->raft() == nullptr) return;
  WorldImpl& world = *this;
  std::shared_ptr<Clone>& copy = world.members[node.value()].clone;
  copy = std::make_shared<Clone>(world, original, machine_id(beside));
  if (!copy->start()) return copy.reset();
  tell(ProcessFault{ProcessFault::Kind::kCloned, node});
}

void World::end_clone(NodeId node) {
  if (std::exchange(WorldImpl::members[node.value()].clone, nullptr))
    tell(ProcessFault{ProcessFault::Kind::kCloneEnded, node});
}

std::string World::move(NodeId node) {
  Machine& machine = machine_of(node);
  if (!is_present(node)) return machine.site.url;
  crash(node);
  machine.left_urls.insert(machine.site.url);
  for (const std::string& url : founder_urls(node)) machine.left_urls.insert(url);
  for (const auto& each : WorldImpl::machines) {
    for (const std::string& url : each->roster.urls_of(node)) machine.left_urls.insert(url);
  }
  machine.site = new_site(node);
  tell(ProcessFault{ProcessFault::Kind::kMoved, node});
  restart(node);
  return machine.site.url;
}

bool World::is_misplaced(NodeId node) const {
  const std::set<std::string>& left = machine_of(node).left_urls;
  if (left.empty() || !is_present(node)) return false;
  const raft::Member* const recorded = members().find(node);
  return recorded == nullptr || recorded->address.empty() || left.contains(recorded->address);
}

void World::forward_old_addresses(NodeId node) {
  if (!is_misplaced(node)) return;
  machine_of(node).left_urls.clear();
  tell(NetworkFault{NetworkFault::Kind::kHealed});
}

}  // namespace vesper::sim
