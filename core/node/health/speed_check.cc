#include "core/node/health/speed_check.h"

#include <algorithm>

namespace vesper::node {

Workload far_better_than(Workload measured, const raft::RaftConfig& config) {
  Workload goal{measured.time / policy::kFarBetterFactor / measured.round_trips,
                measured.bytes / measured.round_trips};
  // Scales a long or large speed check down. The required rate stays the same.
  while (goal.time > config.election_timeout_min || goal.bytes > LinkProbe::kBytesMax)
    goal = {goal.time * 3 / 4, goal.bytes / 4 * 3};
  goal.bytes = std::max(goal.bytes, policy::kSeveralPackets);
  return goal;
}

void tell_other_voters(const raft::Raft& raft, FrameSink& peers, const LinkProbe& probe) {
  const raft::Configuration& members = raft.configuration();
  for (const raft::Member& each : members.members()) {
    if (each.id != raft.id() && each.id != raft.leader() && members.is_voter(each.id))
      peers.send_frame(each.id, probe);
  }
}

bool is_quorum(const raft::Raft& raft, const std::set<NodeId>& nodes) {
  const raft::Configuration& all = raft.configuration();
  return raft::has_quorum(all, [&](std::size_t i) { return nodes.contains(all.members()[i].id); });
}

SpeedCheck::SpeedCheck(const raft::Raft& raft, FrameSink& peers, Workload goal, Instant now,
                       Needs needs)
    : raft_(raft), peers_(peers), goal_(goal), needs_(needs) {
  ping(now);
}

void SpeedCheck::ping(Instant now) {
  pinged_at_ = now;
  answered_ = {raft_.id()};
  const auto step = goal_.bytes == 0 ? LinkProbe::Step::kPing : LinkProbe::Step::kBulkPing;
  std::uint64_t bytes = goal_.bytes >> (pings_left_ - 1);
  for (; bytes >= 2 * policy::kSeveralPackets; bytes -= policy::kSeveralPackets)
    tell_other_voters(raft_, peers_, {step, kBallast, goal_.time, policy::kSeveralPackets});
  tell_other_voters(raft_, peers_, {step, LinkProbe::id_at(now), goal_.time, bytes});
}

void SpeedCheck::repeat_lost_ping(Instant now) {
  if (repeats_left_ == 0 || raft_.commit() != commit_ || now - pinged_at_ <= goal_.time * 2) return;
  --repeats_left_;
  ping(now);
}

bool SpeedCheck::on_pong(NodeId from, std::uint64_t id, Instant now) {
  if (has_passed() || id != LinkProbe::id_at(pinged_at_)) return false;
  if (now - pinged_at_ > goal_.time) {
    repeats_left_ = 0;  // the ping was slow, and not lost
    return false;
  }
  answered_.insert(from);
  if (!is_quorum(raft_, answered_)) return false;
  const auto is_missing = [this](const raft::Member& each) {
    return raft_.configuration().is_voter(each.id) && each.id != raft_.leader() &&
           !answered_.contains(each.id);
  };
  if (needs_ == Needs::kAll && std::ranges::any_of(raft_.configuration().members(), is_missing))
    return false;
  if (--pings_left_ > 0) ping(now);
  return has_passed();
}

void SpeedCheck::verify() const {
  VESPER_CHECK(pings_left_ <= policy::kSpeedCheckPings);
  VESPER_CHECK(answered_.contains(raft_.id()));
  VESPER_CHECK(goal_.bytes <= LinkProbe::kBytesMax);
}

}  // namespace vesper::node
