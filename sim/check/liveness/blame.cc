#include "sim/check/liveness/blame.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "sim/check/liveness/capacity.h"
#include "sim/check/phrases.h"

namespace vesper::sim {

namespace {

struct Absence {
  std::string text;
  bool is_explained = false;
};

// Why the node cannot take part in decisions; nothing if it can.
std::optional<Absence> reason_of(const World& world, const FaultLedger& faults, NodeId node) {
  const FaultLedger::Node& of = faults.node(node);
  if (!world.has_begun(node)) return Absence{"it has not been started yet", true};
  if (world.is_wiped(node))
    return Absence{"its disk was wiped at " + time_text(of.wiped.value_or(of.changed_at)), true};
  if (!world.is_up(node)) {
    return Absence{"it has been down since " + time_text(of.changed_at), true};
  }
  if (world.has_stopped(node)) {
    return Absence{
        fmt::format("it stopped itself at {}: {}", time_text(of.stop->at), of.stop->reason.message),
        faults.explains_stop(world, node)};
  }
  if (world.is_paused(node))
    return Absence{"it has been paused since " + time_text(of.changed_at), true};
  if (const auto& doubt = world.view(node).doubt) {
    return Absence{
        fmt::format("its log is in doubt until a leader of a term above {} repairs it{}",
                    doubt->term.value(),
                    of.damaged ? "; its disk was damaged at " + time_text(*of.damaged) : ""),
        of.damaged.has_value()};
  }
  if (const auto slow = why_too_slow(world, node)) return Absence{*slow, true};
  if (!has_broken_disk(world, node)) return std::nullopt;
  if (!of.stalled && !of.full) return Absence{"its disk is too small", true};
  return of.stalled ? Absence{"its disk has been stalled since " + time_text(*of.stalled), true}
                    : Absence{"its disk has been full since " + time_text(*of.full), true};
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

// Whether a leader whose heartbeats reach a quorum has none for its entries, and need not give way,
// or cannot notice it because a step picks single messages. It may be between two of its terms.
bool has_lame_leader(const World& world, const FaultLedger& faults, const Group& group,
                     const std::vector<NodeId>& working) {
  const Duration election = world.config().node.raft.election_timeout_max * 10;
  const std::optional<NodeId> leader = leader_of(world, group);
  return std::ranges::any_of(leader ? std::vector{*leader} : working, [&](NodeId node) {
    if (leads_quorum(group, at_least(world, Reach::kImpaired), node)) return false;
    const auto filters = [&](NodeId other) { return is_filtered(world, node, other); };
    if (raft::has(working, node) && std::ranges::any_of(working, filters)) return true;
    const std::optional<Instant> led = faults.node(node).led_until;
    if (!led || world.now() - std::min(*led, world.now()) > election) return false;
    return world.node(node).machine() != nullptr && !must_give_way(world, group, node) &&
           leads_quorum(group, at_least(world, Reach::kPoor), node);
  });
}

}  // namespace

std::optional<Mark> why_sick_may_stay(const World& world) {
  if (!Capacity(world.config()).is_prompt()) return Mark("excused: short timeouts");
  return std::nullopt;
}

bool must_give_way(const World& world, const Group& group, NodeId leader) {
  // Without a speed check it relies on a transfer, which needs links that carry its log.
  const Works carries = [&](NodeId a, NodeId b) {
    return (a == leader && b == leader) || at_least(world, Reach::kImpaired)(a, b);
  };
  if (!has_quorum(group, at_least(world, Reach::kFair))) return false;
  return !why_sick_may_stay(world) ||
         (has_broken_disk(world, leader) && leads_quorum(group, carries, leader));
}

Blame find_blame(const World& world, const FaultLedger& faults, const Group& group) {
  std::vector<NodeId> working;
  std::vector<std::string> reasons;
  bool is_explained = true;
  std::vector<NodeId> voters;
  const std::vector<std::vector<NodeId>>& all = group.voters;
  for (const std::vector<NodeId>& each : all) voters.insert(voters.end(), each.begin(), each.end());
  std::sort(voters.begin(), voters.end());
  voters.erase(std::unique(voters.begin(), voters.end()), voters.end());
  for (const NodeId node : voters) {
    const std::optional<Absence> reason = raft::has(group.nodes, node)
                                              ? reason_of(world, faults, node)
                                              : Absence{"it does not run in this timeline", true};
    if (!reason) {
      working.push_back(node);
      continue;
    }
    reasons.push_back(fmt::format("{}: {}", name_of(node), reason->text));
    if (reason->is_explained) continue;
    reasons.back() += " (no fault explains it)";
    is_explained = false;
  }
  if (has_quorum(group, at_least(world, Reach::kImpaired)) &&
      !has_lame_leader(world, faults, group, working))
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
  return {.is_stuck = true,
          .is_proved = is_explained,
          .text = fmt::format("needs {}; {}", quorum_text(all), fmt::join(reasons, "; "))};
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
      "the cluster has not bootstrapped, because that needs all its nodes ({}). Set preformed = "
      "true in "
      "[cluster], or let the fault come later",
      missing);
}

}  // namespace vesper::sim
