#include "sim/scenario/blame.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/raft/quorum.h"
#include "sim/scenario/budget.h"

namespace vesper::sim {

namespace {

std::string time_text(Instant at) {
  const std::int64_t ms = (at - Instant()).nanoseconds() / 1'000'000;
  return fmt::format("{}.{:03} s", ms / 1'000, ms % 1'000);
}

// Whether the fault can change which frames pass between nodes.
bool changes_links(const Fault& fault) {
  if (const auto* network = std::get_if<NetworkFault>(&fault)) {
    return network->kind != NetworkFault::Kind::kReleased;
  }
  const auto* link = std::get_if<LinkFault>(&fault);
  if (link == nullptr) return std::holds_alternative<Partition>(fault);
  return link->kind != LinkFault::Kind::kReplayed && link->kind != LinkFault::Kind::kStray;
}

struct Reason {
  std::string text;
  bool is_explained = false;
};

// Why the node cannot take part in decisions; nothing if it can.
std::optional<Reason> reason_of(const World& world, const FaultLedger& faults, NodeId node) {
  const FaultLedger::Node& of = faults.node(node);
  if (!world.has_begun(node)) return Reason{"it has not been started yet", true};
  if (world.is_wiped(node)) return Reason{"its disk was wiped at " + time_text(*of.wiped), true};
  if (!world.is_up(node)) {
    return Reason{
        "it has been down since " + time_text(of.changed_at) + ", and was not started again", true};
  }
  if (world.has_stopped(node)) {
    return Reason{fmt::format("it stopped itself at {}: {}", time_text(of.stop->at), of.stop->why),
                  of.stop->is_explained};
  }
  if (world.is_paused(node))
    return Reason{"it has been paused since " + time_text(of.changed_at), true};
  if (const auto& doubt = world.view(node).doubt) {
    return Reason{
        fmt::format("its log is in doubt until a leader of a term above {} repairs it{}",
                    doubt->term.value(),
                    of.damaged ? "; its disk was damaged at " + time_text(*of.damaged) : ""),
        of.damaged.has_value()};
  }
  if (const auto slow = why_too_slow(world, node)) return Reason{*slow, true};
  if (!has_broken_disk(world, faults, node)) return std::nullopt;
  return of.stalled ? Reason{"its disk has been stalled since " + time_text(*of.stalled), true}
                    : Reason{"its disk has been full since " + time_text(*of.full), true};
}

// "2 of {n0, n1, n2}"
std::string needed_of(const std::vector<NodeId>& voters) {
  std::vector<std::string> names;
  for (const NodeId node : voters) names.push_back(name_of(node));
  return fmt::format("{} of {{{}}}", raft::majority_of(voters.size()), fmt::join(names, ", "));
}

std::string first_few_of(std::vector<std::string> all) {
  constexpr std::size_t kNamed = 4;
  if (all.size() > kNamed) {
    all[kNamed] = fmt::format("and {} more", all.size() - kNamed);
    all.resize(kNamed + 1);
  }
  return fmt::format("{}", fmt::join(all, "; "));
}

// Requires: they need not cooperate.
std::string why_apart(const World& world, const FaultLedger& faults, NodeId a, NodeId b) {
  const Reach reach = reach_between(world, a, b);
  return fmt::format("{} and {} do not hear each other{}, {}", name_of(a), name_of(b),
                     reach == Reach::kPoor ? " well enough" : "",
                     reach == Reach::kCut ? "since " + time_text(faults.links_changed_at())
                                          : "because " + obstacles_between(world, a, b));
}

bool reaches_majorities(const World& world, const FaultLedger& faults, NodeId leader) {
  const auto follows = [&](NodeId node) {
    return !reason_of(world, faults, node) && must_cooperate(world, leader, node);
  };
  return std::ranges::all_of(voters_in_force(world), [&](const std::vector<NodeId>& voters) {
    return static_cast<std::size_t>(std::ranges::count_if(voters, follows)) >=
           raft::majority_of(voters.size());
  });
}

// Whether a step that picks single messages takes the leader's majority. Between two leaders, any
// node may be the one.
bool is_leader_filtered(const World& world, const FaultLedger& faults,
                        const std::vector<NodeId>& working) {
  return std::ranges::any_of(working, [&](NodeId node) {
    const auto filters = [&](NodeId other) { return is_filtered(world, node, other); };
    return world.leader().value_or(node) == node && std::ranges::any_of(working, filters) &&
           !reaches_majorities(world, faults, node);
  });
}

}  // namespace

// --- The ledger ---

void FaultLedger::on_start(Instant at, NodeId node, std::uint64_t) {
  Node& of = nodes_[node.value()];
  of.changed_at = at;
  of.stop.reset();
  of.error.reset();
  of.was_full = of.full.has_value();
}

void FaultLedger::on_stopped(Instant at, NodeId node, const Error& reason) {
  Node& of = nodes_[node.value()];
  const bool is_explained = reason.code == ErrorCode::kRemoved ||
                            (reason.code == ErrorCode::kIo && of.error) ||
                            (reason.code == ErrorCode::kVanished && of.error) ||
                            (reason.code == ErrorCode::kCorruption && of.damaged) ||
                            (reason.code == ErrorCode::kNoSpace && of.was_full) ||
                            (reason.code == ErrorCode::kDiverged && is_any_altered_) ||
                            (reason.code == ErrorCode::kMismatch && of.wiped) ||
                            reason.code == ErrorCode::kUnavailable;  // removed before it joined
  of.stop = Stop{at, reason.message, is_explained};
}

void FaultLedger::on_altered(Instant at, NodeId node) {
  is_any_altered_ = true;
  nodes_[node.value()].damaged = at;  // its log shares the changed bytes
}

void FaultLedger::on_fault(Instant at, const Fault& fault) {
  if (changes_links(fault)) links_changed_at_ = at;
  if (const auto* process = std::get_if<ProcessFault>(&fault)) {
    const bool is_held = process->kind == ProcessFault::Kind::kPaused ||
                         process->kind == ProcessFault::Kind::kResumed;
    if (is_held) nodes_[process->node.value()].changed_at = at;
  } else if (const auto* filled = std::get_if<DiskFilled>(&fault)) {
    nodes_[filled->node.value()].full = at;
    nodes_[filled->node.value()].was_full = true;
  } else if (const auto* disk = std::get_if<DiskFault>(&fault)) {
    Node& of = nodes_[disk->node.value()];
    if (disk->kind == DiskFault::Kind::kHasRoom) of.full.reset();
    if (disk->kind == DiskFault::Kind::kStalled && !of.stalled) of.stalled = at;
    if (disk->kind == DiskFault::Kind::kMended) of.stalled.reset();
  }
}

// --- The proof ---

bool has_broken_disk(const World& world, const FaultLedger& faults, NodeId node) {
  const FaultLedger::Node& of = faults.node(node);
  // Without its background lane, the log gets no next segment.
  const bool waits =
      world.is_log_stalled(node) || !world.disk(node).is_idle(storage::DiskLane::kBackground);
  return (of.stalled && waits) || (of.full && world.view(node).disk_full);
}

Blame find_blame(const World& world, const FaultLedger& faults) {
  std::vector<NodeId> working;
  std::vector<std::string> reasons;
  bool is_explained = true;
  std::vector<NodeId> voters;
  const std::vector<std::vector<NodeId>> all = voters_in_force(world);
  for (const std::vector<NodeId>& each : all) voters.insert(voters.end(), each.begin(), each.end());
  std::sort(voters.begin(), voters.end());
  voters.erase(std::unique(voters.begin(), voters.end()), voters.end());
  for (const NodeId node : voters) {
    const std::optional<Reason> reason = reason_of(world, faults, node);
    if (!reason) {
      working.push_back(node);
      continue;
    }
    reasons.push_back(fmt::format("{}: {}", name_of(node), reason->text));
    if (reason->is_explained) continue;
    reasons.back() += " (no fault explains it)";
    is_explained = false;
  }
  if (are_connected_majority(world, working) && !is_leader_filtered(world, faults, working))
    return {};
  // Only a network fault can separate working nodes.
  std::vector<std::string> pairs;
  for (std::size_t i = 0; i < working.size(); ++i) {
    for (std::size_t j = i + 1; j < working.size(); ++j) {
      if (!must_cooperate(world, working[i], working[j]))
        pairs.push_back(why_apart(world, faults, working[i], working[j]));
    }
  }
  if (!pairs.empty()) reasons.push_back(first_few_of(pairs));
  std::vector<std::string> texts;
  for (const std::vector<NodeId>& each : all) texts.push_back(needed_of(each));
  return {.is_stuck = true,
          .is_proved = is_explained,
          .text = fmt::format("needs {}; {}", fmt::join(texts, " and "), fmt::join(reasons, "; "))};
}

bool has_working_leader(const World& world, const FaultLedger& faults) {
  const std::optional<NodeId> leader = world.leader();
  return leader && !reason_of(world, faults, *leader) && reaches_majorities(world, faults, *leader);
}

std::string lasting_hindrances(const World& world) {
  std::vector<std::string> all;
  for (NodeId a; a.value() < world.config().all_nodes(); a = a.next()) {
    if (!takes_part(world, a)) continue;
    if (!world.is_clock_as_usual(a))
      all.push_back(
          fmt::format("a step has stopped the clock of {}, or changed its speed", name_of(a)));
    if (const auto slow = why_too_slow(world, a)) all.push_back(name_of(a) + ": " + *slow);
    for (NodeId b; b < a; b = b.next()) {
      if (takes_part(world, b)) all.push_back(obstacles_between(world, b, a));
    }
  }
  std::erase(all, "");
  return all.empty() ? "" : " (" + first_few_of(all) + ")";
}

std::optional<std::string> why_not_formed(const World& world, const FaultLedger& faults) {
  std::string missing;
  bool is_forming = false;
  for (NodeId node; node.value() < world.config().nodes; node = node.next()) {
    if (const auto reason = reason_of(world, faults, node)) {
      missing = fmt::format("{}: {}", name_of(node), reason->text);
      continue;
    }
    if (world.view(node).phase != node::Phase::kForming) return std::nullopt;
    is_forming = true;
    for (NodeId other; other < node && missing.empty(); other = other.next()) {
      if (!must_cooperate(world, other, node)) missing = why_apart(world, faults, other, node);
    }
  }
  if (!is_forming || missing.empty()) return std::nullopt;
  return fmt::format(
      "the cluster has not formed, because that needs all its nodes ({}). Set preformed = true in "
      "[cluster], or let the fault come later",
      missing);
}

}  // namespace vesper::sim
