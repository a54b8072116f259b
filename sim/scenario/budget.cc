#include "sim/scenario/budget.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/raft/quorum.h"

namespace vesper::sim {

namespace {

// More than half of these voters must work.
struct Majority {
  std::vector<NodeId> voters;
  std::size_t taken = 0;
  std::size_t left = 0;  // not yet examined
  bool has(NodeId node) const { return std::binary_search(voters.begin(), voters.end(), node); }
  std::size_t needed() const { return raft::majority_of(voters.size()); }
};

std::vector<Majority> majorities_of(const World& world) {
  std::vector<Majority> majorities;
  for (std::vector<NodeId>& voters : voters_in_force(world)) {
    const std::size_t count = voters.size();
    majorities.push_back({.voters = std::move(voters), .taken = 0, .left = count});
  }
  return majorities;
}

// Whether `taken` and some working nodes from `next` on can form all majorities. All of them must
// reach each other.
bool can_take(const World& world, Reach least, const std::vector<NodeId>& working, NodeId next,
              std::vector<NodeId>& taken, std::vector<Majority> majorities) {
  const auto is_there = [](const Majority& each) { return each.taken >= each.needed(); };
  if (std::all_of(majorities.begin(), majorities.end(), is_there)) return true;
  const auto is_lost = [](const Majority& each) { return each.taken + each.left < each.needed(); };
  if (std::any_of(majorities.begin(), majorities.end(), is_lost)) return false;
  const NodeId after(next.value() + 1);
  bool counts = false;
  for (Majority& each : majorities) {
    if (!each.has(next)) continue;
    counts = true;
    --each.left;
  }
  const bool reaches_all = counts && std::binary_search(working.begin(), working.end(), next) &&
                           std::all_of(taken.begin(), taken.end(), [&](NodeId other) {
                             return reach_between(world, next, other) >= least;
                           });
  if (reaches_all) {
    taken.push_back(next);
    std::vector<Majority> with = majorities;
    for (Majority& each : with) each.taken += each.has(next) ? 1U : 0U;
    if (can_take(world, least, working, after, taken, std::move(with))) return true;
    taken.pop_back();
  }
  return can_take(world, least, working, after, taken, std::move(majorities));
}

}  // namespace

std::vector<std::vector<NodeId>> voters_in_force(const World& world) {
  std::vector<std::vector<NodeId>> all;
  for (const raft::Configuration& configuration : world.configurations_in_force()) {
    for (const auto is_voter : {raft::is_old_voter, raft::is_new_voter}) {
      std::vector<NodeId> voters;
      for (const raft::Member& member : configuration.members()) {
        if (is_voter(member.standing)) voters.push_back(member.id);
      }
      if (std::find(all.begin(), all.end(), voters) == all.end()) all.push_back(std::move(voters));
    }
  }
  return all;
}

bool takes_part(const World& world, NodeId node) {
  return world.is_up(node) && !world.is_paused(node) && !world.has_stopped(node) &&
         !world.is_wiped(node);
}

bool can_vote(const World& world, NodeId node) {
  return takes_part(world, node) && !world.view(node).doubt;
}

bool has_connected_majority(const World& world, Reach least) {
  std::vector<NodeId> working;
  for (std::uint32_t i = 0; i < world.config().all_nodes(); ++i) {
    if (can_vote(world, NodeId(i))) working.emplace_back(i);
  }
  return are_connected_majority(world, working, least);
}

bool are_connected_majority(const World& world, const std::vector<NodeId>& working, Reach least) {
  std::vector<NodeId> taken;
  return can_take(world, least, working, NodeId(0), taken, majorities_of(world));
}

bool may_be_swamped(const Scenario& scenario) {
  constexpr std::uint64_t kCommandBytes = 64;  // of an entry, without the value
  std::uint64_t value_bytes = 0;
  for (const ClientsSpec& clients : scenario.clients) {
    value_bytes = std::max(value_bytes, clients.value_bytes.value());
  }
  const ClusterSpec& cluster = scenario.cluster;
  const bool is_one_a_message =
      cluster.append_entries_max.value() == 1 ||
      cluster.append_bytes_max.value() < 2 * (kCommandBytes + value_bytes);
  return is_one_a_message && cluster.inflight_appends_max.value() == 1;
}

// --- The budget ---

bool FaultBudget::is_spent(NodeId id) const {
  const Node& node = nodes_[id.value()];
  return node.is_struck || node.is_in_doubt || node.has_refused || node.is_wiped;
}

bool FaultBudget::is_kept(const World& world) const {
  for (const Majority& each : majorities_of(world)) {
    const auto whole = std::count_if(each.voters.begin(), each.voters.end(),
                                     [&](NodeId node) { return !is_spent(node); });
    if (static_cast<std::size_t>(whole) < each.needed()) return false;
  }
  return true;
}

bool FaultBudget::must_work(const World& world) const {
  if (!is_kept(world)) return false;
  std::vector<NodeId> whole;
  for (const Majority& each : majorities_of(world)) {
    for (const NodeId node : each.voters) {
      if (!is_spent(node)) whole.push_back(node);
    }
  }
  // A node that is not spent can still have stopped: after a disk error, or with altered memory.
  const auto runs = [&](NodeId node) { return takes_part(world, node); };
  if (!std::all_of(whole.begin(), whole.end(), runs)) return false;
  return std::all_of(whole.begin(), whole.end(), [&](NodeId a) {
    return std::all_of(whole.begin(), whole.end(),
                       [&](NodeId b) { return must_cooperate(world, a, b); });
  });
}

void FaultBudget::observe(const World& world) {
  const bool is_kept_now = is_kept(world);
  if (was_kept_ && !is_kept_now) ++times_left_;
  was_kept_ = is_kept_now;
}

void FaultBudget::on_start(Instant at, NodeId node, std::uint64_t /*life*/) {
  violations_.set_now(at);
  nodes_[node.value()].had_error = false;
  nodes_[node.value()].has_refused = false;
}

void FaultBudget::on_opened(Instant /*at*/, const node::Node& opened) {
  const node::NodeView view = opened.view();
  Node& node = nodes_[view.id.value()];
  node.is_struck = false;
  node.is_in_doubt = view.doubt.has_value();
}

void FaultBudget::on_stopped(Instant at, NodeId id, const Error& reason) {
  violations_.set_now(at);
  Node& node = nodes_[id.value()];
  node.has_refused = reason.code == ErrorCode::kCorruption;
  if (reason.code != ErrorCode::kIo || node.had_error) return;
  violations_.report(
      "explained-stop",
      fmt::format("n{} stops, and its disk gave no error: {}", id.value(), reason.message),
      {.nodes = {id}});
}

void FaultBudget::on_node_event(Instant /*at*/, const node::NodeEvent& event) {
  if (!is_of_doubt(event)) return;
  nodes_[event.view.id.value()].is_in_doubt = event.view.doubt.has_value();
}

}  // namespace vesper::sim
