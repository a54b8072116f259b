// The operator of a simulated cluster. It changes the voters to those that a scenario step wants,
// one request at a time, with the requests that a real operator makes, and starts the machines that
// join. If anything is in the way (no leader, another change, a slow learner), it retries.
#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "sim/world/named.h"
#include "sim/world/world_impl.h"

namespace vesper::sim {

namespace {

constexpr Duration kOperatorPause = Duration::milliseconds(50);
// After this time it gives up, because the change may be impossible.
constexpr Duration kOperatorPatience = Duration::seconds(20);

bool has(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

}  // namespace

void WorldImpl::want_members(std::vector<NodeId> voters, bool leader_promotes) {
  tell(MembersWanted{voters});
  wanted = {.voters = std::move(voters),
            .until = now + kOperatorPatience,
            .leader_promotes = leader_promotes};
  queue.push({.at = now, .generation = ++operator_generation, .kind = EventKind::kOperator});
}

void WorldImpl::on_operator(const Event& event) {
  if (event.generation != operator_generation || now >= wanted.until) return;
  start_spares();
  if (go_on_with_members()) return;
  queue.push(
      {.at = now + kOperatorPause, .generation = event.generation, .kind = EventKind::kOperator});
}

// Starts each new machine after the cluster has given it its id.
void WorldImpl::start_spares() {
  for (const raft::Member& each : members_now.members()) {
    Member& spare = member(each.id);
    if (each.id.value() < config.nodes || spare.life > 0) continue;
    tell(ProcessFault{ProcessFault::Kind::kStarted, each.id});
    start_node(spare);
  }
}

// A named machine takes the peer URLs of a founder that was removed.
std::string WorldImpl::address_for_next(const raft::Configuration& latest) const {
  for (std::uint32_t id = 0; config.named && config.version >= kVersion3 && id < config.nodes;
       ++id) {
    const raft::Urls urls = founder_urls(NodeId(id));
    const auto uses = [&](const raft::Member& each) {
      return each.id == NodeId(id) || each.has_peer_url(urls.front());
    };
    if (std::ranges::none_of(latest.members(), uses)) return raft::joined(urls);
  }
  return name_of(latest.next_id());
}

// Makes the next request if possible. Returns true if there is nothing more to do.
bool WorldImpl::go_on_with_members() {
  Member* const leader = leading_member();
  if (leader == nullptr) return false;
  const raft::Configurations& known = leader->node->raft()->configurations();
  const raft::Configuration& latest = known.latest();
  if (latest.is_joint() || known.latest_index() > leader->standing.commit) return false;
  // A removed node never comes back.
  std::erase_if(wanted.voters, [&](NodeId node) {
    return latest.find(node) == nullptr && node < latest.next_id();
  });
  if (wanted.voters.empty()) return true;

  for (const NodeId node : wanted.voters) {
    if (latest.find(node) != nullptr) continue;
    if (latest.next_id().value() >= members.size()) return true;
    const std::string address = address_for_next(latest);
    const bool becomes_voter = wanted.leader_promotes && has(wanted.voters, latest.next_id());
    ask_as_operator(*leader, node::AddMember{address, becomes_voter});
    return false;
  }
  raft::Configuration::Change change;
  for (const raft::Member& each : latest.members()) {
    const bool is_wanted = has(wanted.voters, each.id);
    if (is_wanted && each.becomes_voter) return false;
    if (!is_wanted) change.remove.push_back(each.id);
    if (is_wanted && each.standing == raft::Standing::kLearner) change.promote.push_back(each.id);
  }
  if (change.remove.empty() && change.promote.empty()) {
    ++counts.changes;
    return true;
  }
  ask_as_operator(*leader, node::ChangeMembers{std::move(change)});
  return false;
}

// An operator's request arrives without a delay, and is not part of the clients' history.
void WorldImpl::ask_as_operator(Member& asked, const node::Request& request) {
  const RequestId id(kOfOperator | ++operator_requests);
  observers.tell<&WorldObserver::on_request_taken>(now, asked.id, id);
  observers.tell<&WorldObserver::on_submitted>(now, asked.id, id, request, OperationId());
  asked.node->on_request(id, request);
  after_input(asked);
}

// Updates the committed members if this node knows of newer ones.
void WorldImpl::note_members(const Member& seen) {
  const Member::Standing& standing = seen.standing;
  if (disasters.forcing) note_forced_cluster(seen);
  if (standing.configuration == Index() || standing.commit <= members_known_to) return;
  if (!is_in_newest_cluster(seen)) return;
  members_known_to = standing.commit;
  const raft::Configuration& committed = seen.node->raft()->configurations().at(standing.commit);
  if (committed == members_now) return;
  members_now = committed;
  ++members_version;
}

// Cached, because callers ask after every event and the leader seldom changes.
Member* WorldImpl::leading_member() const {
  if (!leader_now) leader_now = find_leading_member();
  return *leader_now;
}

Member* WorldImpl::find_leading_member() const {
  Member* leader = nullptr;
  for (const auto& each : members) {
    if (each->node == nullptr || each->is_paused || each->has_stopped) continue;
    if (each->standing.role != node::Role::kLeader || !is_in_newest_cluster(*each)) continue;
    if (leader == nullptr || each->standing.term > leader->standing.term) leader = each.get();
  }
  return leader;
}

}  // namespace vesper::sim
