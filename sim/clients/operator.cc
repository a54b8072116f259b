#include "sim/clients/operator.h"

#include <algorithm>
#include <string>

#include "core/raft/raft.h"
#include "sim/world/named.h"

namespace vesper::sim {

namespace {

constexpr Duration kOperatorPause = Duration::milliseconds(50);
// After this time it gives up, because the change may be impossible.
constexpr Duration kOperatorPatience = Duration::seconds(20);

}  // namespace

void Operator::transfer(NodeId leader, std::optional<NodeId> target) {
  world_.tell(TransferAsked{.node = leader, .to = target});
  const auto chosen = std::make_shared<std::optional<NodeId>>();
  world_.ask(leader, node::MoveLeader{target}, [this, chosen](const node::Answer& answer) {
    const auto* moved = std::get_if<node::LeaderMoved>(&answer);
    if (moved == nullptr) return;
    ++world_.counts().transfers;
    if (*chosen && *chosen != moved->leader) ++world_.counts().missed_transfers;
  });
  if (const raft::Raft* const raft = world_.node(leader).raft())
    *chosen = raft::transfer_target(*raft);
}

bool Operator::raise_version(std::uint64_t to) {
  const std::optional<NodeId> leader = world_.leader();
  if (!leader) return false;
  world_.tell(ProcessFault{ProcessFault::Kind::kAskedToRaise, *leader});
  world_.ask(*leader, node::RaiseVersion{to});
  return true;
}

// --- Members ---

void Operator::want_members(std::vector<NodeId> voters, bool leader_promotes,
                            const std::vector<NodeId>& learners) {
  world_.tell(MembersWanted{voters});
  std::vector<NodeId> others = learners;
  std::erase_if(others, [&](NodeId node) { return raft::has(voters, node); });
  voters.insert(voters.end(), others.begin(), others.end());
  wanted_ = {.members = std::move(voters),
             .learners = std::move(others),
             .until = world_.now() + kOperatorPatience,
             .leader_promotes = leader_promotes,
             .disasters = world_.disaster_count()};
  ++generation_;
  change_members_in({});
}

void Operator::insist_on_members() {
  if (wanted_members().empty()) return;
  wanted_.until = Instant::never();
  ++generation_;
  change_members_in({});
}

void Operator::change_members_in(Duration delay) {
  world_.after(delay, [this, generation = generation_] {
    if (generation != generation_ || world_.now() >= wanted_.until) return;
    if (world_.disaster_count() != wanted_.disasters) return;
    start_spares();
    if (!go_on_with_members()) return change_members_in(kOperatorPause);
    wanted_.members.clear();
  });
}

// Starts each new machine after the cluster has given it its id.
void Operator::start_spares() {
  // Two restores may share a cluster id, and then World::members() may belong to the other one.
  const std::optional<NodeId> leader = world_.had_disaster() ? world_.leader() : std::nullopt;
  const raft::Configuration members =
      leader ? world_.node(*leader).raft()->configurations().at(world_.view(*leader).commit)
             : world_.members();
  for (const raft::Member& each : members.members()) {
    if (each.id.value() >= world_.config().all_nodes()) continue;  // added by a real client
    world_.start_spare(each);
  }
}

// A named machine takes the peer URLs of a founder that was removed. With `auto_replace`, it does
// not: the founder's own machine could then take the new member's place.
std::string Operator::address_for_next(const raft::Configuration& latest) const {
  const WorldConfig& config = world_.config();
  for (std::uint32_t id = 0; config.named && !config.node.auto_replaces && id < config.nodes;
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
bool Operator::go_on_with_members() {
  const std::optional<NodeId> leader = world_.leader();
  if (!leader) return false;
  const raft::Configurations& known = world_.node(*leader).raft()->configurations();
  const raft::Configuration& latest = known.latest();
  if (latest.is_joint() || known.latest_index() > world_.view(*leader).commit) return false;
  // The operator means machines, so a substitute counts as the member that it has replaced.
  const auto stands_for = [&](const raft::Member& each, NodeId node) {
    return each.id == node || world_.first_id_at(each) == node;
  };
  const auto is_listed = [&](NodeId node) {
    return std::ranges::any_of(latest.members(),
                               [&](const auto& each) { return stands_for(each, node); });
  };
  // A removed node never comes back.
  std::erase_if(wanted_.members,
                [&](NodeId node) { return !is_listed(node) && node < latest.next_id(); });
  const auto is_learner = [&](NodeId node) { return raft::has(wanted_.learners, node); };
  if (std::ranges::all_of(wanted_.members, is_learner)) return true;

  for (const NodeId node : wanted_.members) {
    if (is_listed(node)) continue;
    if (latest.next_id().value() >= world_.config().all_nodes()) return true;
    const std::string address = address_for_next(latest);
    const bool becomes_voter = wanted_.leader_promotes &&
                               raft::has(wanted_.members, latest.next_id()) &&
                               !is_learner(latest.next_id());
    world_.ask(*leader, node::AddMember{address, becomes_voter});
    return false;
  }
  raft::Configuration::Change change;
  for (const raft::Member& each : latest.members()) {
    const bool is_wanted =
        std::ranges::any_of(wanted_.members, [&](NodeId node) { return stands_for(each, node); });
    if (is_wanted && each.becomes_voter) return false;
    if (!is_wanted) change.remove.push_back(each.id);
    if (is_wanted && each.standing == raft::Standing::kLearner && !is_learner(each.id) &&
        !is_learner(world_.first_id_at(each)))
      change.promote.push_back(each.id);
  }
  if (change.remove.empty() && change.promote.empty()) {
    ++world_.counts().changes;
    return true;
  }
  world_.ask(*leader, node::ChangeMembers{std::move(change)});
  return false;
}

// --- Moves ---

void Operator::move(NodeId node) {
  if (world_.members().find(node) != nullptr && !world_.is_misplaced(node))
    update_member(node, world_.move(node));
}

void Operator::update_member(NodeId node, const std::string& url) {
  world_.after(kOperatorPause * 4, [this, node, url] {
    const raft::Member* const recorded = world_.members().find(node);
    if (recorded == nullptr) return;
    if (recorded->address == url) return void(++world_.counts().moves);
    if (!world_.is_misplaced(node)) return;
    if (const auto leader = world_.leader()) world_.ask(*leader, node::MoveMember{node, url});
    update_member(node, url);
  });
}

// --- Rolling restarts ---

void Operator::restart_in_turn(std::vector<NodeId> nodes, Duration down_for) {
  const bool is_running = !rolling_.nodes.empty();
  rolling_ = {std::move(nodes), down_for};
  if (!is_running) roll_on();
}

void Operator::roll_on() {
  for (; !rolling_.nodes.empty(); rolling_.nodes.erase(rolling_.nodes.begin()), rolling_.life = 0) {
    const NodeId next = rolling_.nodes.front();
    if (rolling_.life == 0) {
      if (!world_.terminate(next, rolling_.down_for)) continue;
      rolling_.life = world_.life_of(next);
    }
    const bool is_back =
        world_.life_of(next) > rolling_.life && world_.is_up(next) && world_.view(next).leader;
    if (!is_back && !world_.has_stopped(next))
      return world_.after(Duration::milliseconds(100), [this] { roll_on(); });
  }
}

}  // namespace vesper::sim
