#include "sim/check/liveness/timeline_groups.h"

#include <fmt/format.h>

#include <algorithm>

namespace vesper::sim {

void TimelineGroups::on_start(Instant /*at*/, NodeId node, std::uint64_t /*life*/) {
  const Directory* const own = timelines_.directory_of(node);
  if (own == nullptr || !own->has_applied) return;
  for (const auto& [peer, configuration] : configurations_) {
    const Directory* const other = timelines_.directory_of(peer);
    if (other != nullptr && other->has_applied && other->timeline > own->timeline)
      return marks_.hit("member of an old lineage returned");
  }
}

void TimelineGroups::on_configuration(Instant /*at*/, const node::NodeView& view, Index /*index*/,
                                      const raft::Configuration& configuration) {
  configurations_[view.id] = configuration;
  const Directory* const own = timelines_.find(view.id, view.cluster, view.incarnation);
  for (NodeId node; own != nullptr && node < configuration.next_id(); node = node.next()) {
    if (configuration.find(node) == nullptr) removals_.emplace(node, own);
  }
}

void TimelineGroups::on_applied(Instant /*at*/, const node::NodeView& view,
                                const raft::Entry& /*entry*/, const node::Applied& /*applied*/) {
  const Directory* const own = timelines_.directory_of(view.id);
  if (own->has_applied) have_applied_.insert(own);
}

void TimelineGroups::on_frame(Instant /*at*/, const FrameStep& step) {
  const bool is_replayed = step.kind == FrameStep::Kind::kRepeated;
  if (step.kind != FrameStep::Kind::kArrived && !is_replayed) return;
  const Directory* const own = timelines_.directory_of(step.to);
  if (own == nullptr || (!is_replayed && own->restore == 0)) return;
  const Result<node::Frame> frame = node::decode_frame(SharedBytes::copy_of(step.bytes));
  if (!frame.ok()) return;
  const Directory* const sender =
      timelines_.find(step.from, frame.value().cluster, frame.value().incarnation);
  const auto* const form = std::get_if<node::Form>(&frame.value().body);
  const bool shares_token = frame.value().cluster == own->cluster && own->restore > 0;
  const bool is_stale = sender != timelines_.directory_of(step.from);
  if (form != nullptr && is_stale && (is_replayed || (shares_token && !own->has_applied)))
    with_outdated_peer_.insert(own);
  if (!shares_token) return;
  if (sender == nullptr || (sender->restore == own->restore && !exposed_.contains(sender))) return;
  const bool is_welcome = form != nullptr && own->node.value() < form->lineage.size() &&
                          form->lineage[own->node.value()] == Incarnation();
  if (is_welcome && own->has_applied && !own->partners.contains(sender->node))
    with_outdated_peer_.insert(own);
  // The sender cannot draw the receiver into another restore if the sender has worked with a
  // different directory of the receiver's node, because the sender then notices the mismatch.
  const auto known = sender->partners.find(own->node);
  if (!is_replayed && known != sender->partners.end() && known->second != own) return;
  exposed_.insert(own);
}

std::vector<Group> TimelineGroups::groups() const {
  std::map<TimelineChecker::TimelineId, Group> by_timeline;
  std::map<std::pair<ClusterId, std::uint32_t>, Group> by_restore;
  for (const auto& each : configurations_) {
    const Directory* const own = timelines_.directory_of(each.first);
    if (own == nullptr || with_outdated_peer_.contains(own)) continue;
    const auto join = [&](Group& group) {
      group.nodes.push_back(each.first);
      group.require(each.second);
    };
    if (own->has_applied) join(by_timeline[*own->timeline]);
    if (!exposed_.contains(own)) join(by_restore[{own->cluster, own->restore}]);
  }
  std::vector<Group> all;
  for (const auto& [restore, group] : by_restore) all.push_back(group);
  for (const auto& [timeline, group] : by_timeline) {
    if (std::ranges::count(all, group.nodes, &Group::nodes) == 0) all.push_back(group);
  }
  return all;
}

bool TimelineGroups::was_removed(const Directory& directory) const {
  const auto [first, last] = removals_.equal_range(directory.node);
  return std::any_of(first, last, [&](const auto& each) {
    const Directory& witness = *each.second;
    return witness.cluster == directory.cluster &&
           (!directory.has_applied || witness.timeline == directory.timeline);
  });
}

void TimelineGroups::judge_stop(NodeId node, const FaultLedger::Stop& stop, bool is_explained,
                                const Works& works) {
  const Directory* const own = timelines_.directory_of(node);
  const Works before = [&](NodeId a, NodeId b) { return (a == node && b == node) || works(a, b); };
  const bool was_in_quorum = std::ranges::any_of(
      groups(), [&](const Group& each) { return has_quorum(each, before, node); });
  const bool has_run = configurations_.erase(node) == 1;
  if (own == nullptr || (stop.reason.code == ErrorCode::kRemoved ? was_removed(*own)
                                                                 : is_explained || own->is_damaged))
    return;
  const auto report = [&](const char* invariant, const char* what) {
    violations_.set_now(stop.at);
    violations_.report(invariant,
                       fmt::format("{} {}: {}", name_of(node), what, stop.reason.message),
                       {.nodes = {node}});
  };
  if (!has_run) {
    report("explained-stop", "does not start, and its disk had no fault");
  } else if (was_in_quorum) {
    report("quorum-stops", "stops, although it is in a connected quorum");
  } else if (own->restore > 0 && !own->timeline && !timelines_.is_restored_again(own->cluster)) {
    report("quorum-stops", "was restored, and stops instead of waiting for the others");
  } else {
    marks_.hit("stale member stopped");
  }
}

}  // namespace vesper::sim
