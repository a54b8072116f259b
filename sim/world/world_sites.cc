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
void Member::meet(const node::AddressRecord& record) {
  std::vector<std::string> addresses;
  for (const auto& each : world_.members) addresses.push_back(name_of(each->id));
  node::AddressRecord whole = record;
  whole.members.fill_addresses(addresses);
  roster.meet(std::move(whole));
}

// Like vesperd, connects to the first of the peer's addresses at which a process answers.
const node::PeerClaim* WorldImpl::dial(Member& from, const Member& to) {
  for (const std::string& url : from.roster.urls_of(to.id)) {
    const bool is_of_clone = to.clone && url == to.clone->claim().url;
    const bool answers =
        is_of_clone ? to.clone->reaches(from.id)
                    : !to.left_urls.contains(url) && to.runs() && links.passes(from.id, to.id);
    if (!answers) continue;
    const node::PeerClaim& answerer = is_of_clone ? to.clone->claim() : to.site;
    from.roster.on_answer(to.id, url, answerer.process);
    return &answerer;
  }
  return nullptr;
}

bool WorldImpl::admits(Member& receiver, const node::PeerClaim& caller,
                       const node::AddressRecord& record) {
  receiver.roster.on_call(caller);
  receiver.roster.learn(record);
  dial(receiver, member(caller.id));
  const bool is_admitted = receiver.roster.admits(caller, now);
  receiver.roster.verify();
  return is_admitted;
}

void World::clone(NodeId node, NodeId beside) {
  Member& original = member(node);
  if (!original.runs() || original.node->raft() == nullptr) return;
  WorldImpl& world = *this;
  original.clone = std::make_shared<Clone>(world, original, beside);
  if (!original.clone->start()) return original.clone.reset();
  tell(ProcessFault{ProcessFault::Kind::kCloned, node});
}

void World::end_clone(NodeId node) {
  if (std::exchange(member(node).clone, nullptr))
    tell(ProcessFault{ProcessFault::Kind::kCloneEnded, node});
}

std::string World::move(NodeId node) {
  Member& machine = member(node);
  crash(node);
  machine.left_urls.insert(machine.site.url);
  for (const std::string& url : founder_urls(node)) machine.left_urls.insert(url);
  for (const auto& each : WorldImpl::members) {
    for (const std::string& url : each->roster.urls_of(node)) machine.left_urls.insert(url);
  }
  machine.site = new_site(node);
  tell(ProcessFault{ProcessFault::Kind::kMoved, node});
  restart(node);
  return machine.site.url;
}

bool World::is_misplaced(NodeId node) const {
  const std::set<std::string>& left = member(node).left_urls;
  if (left.empty()) return false;
  const raft::Member* const recorded = members().find(node);
  return recorded == nullptr || recorded->address.empty() || left.contains(recorded->address);
}

void World::forward_old_addresses(NodeId node) {
  if (!is_misplaced(node)) return;
  member(node).left_urls.clear();
  tell(NetworkFault{NetworkFault::Kind::kHealed});
}

}  // namespace vesper::sim
