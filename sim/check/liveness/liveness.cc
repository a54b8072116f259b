#include "sim/check/liveness/liveness.h"

#include <fmt/format.h>

#include <algorithm>

namespace vesper::sim {

namespace {

// The longest time that a request may wait at this node. On a slow clock the request's timeout
// passes later, and the node's next turn may come a little after the timeout.
Duration longest_request(const World& world, NodeId node) {
  constexpr std::int64_t kMillion = 1'000'000;
  const std::int64_t speed = kMillion + std::min<std::int64_t>(world.drift_ppm(node), 0);
  return world.config().node.longer_timeout() / speed * kMillion + world.turn_delay_max(node) * 2 +
         Duration::milliseconds(100);
}

// How long the effects of a fault can last if the fault ends now. A turn may still be late, entries
// may wait for a disk, and frames queued in a link may be rejected and sent again.
Duration aftermath_of(const World& world, const Capacity& capacity) {
  Duration longest;
  for (const NodeId from : all_machines(world.config())) {
    for (NodeId to; to.value() < world.config().all_nodes(); to = to.next())
      longest = std::max(longest, world.turn_delay_max(from) + world.backlog(from, to) * 2);
    if (!takes_part(world, from)) continue;
    const node::NodeView& view = world.view(from);
    if (const Index stored = std::max(view.durable, view.base); stored < view.last)
      longest = std::max(longest, capacity.time_to_store(view.last.value() - stored.value()));
  }
  return longest;
}

}  // namespace

Liveness::Liveness(const WorldConfig& config, const TimelineChecker& timelines,
                   bool demands_recovery, Deadlines deadlines)
    : config_(config),
      demands_recovery_(demands_recovery),
      deadlines_(std::move(deadlines)),
      timeline_groups_(timelines) {}

Observers Liveness::observers(bool may_have_disaster) {
  Observers all{&faults_, &progress_, this};
  if (checks_rate_) all.add(rate_);
  if (may_have_disaster) all.add(timeline_groups_);
  return all;
}

const Violation* Liveness::first_violation() const {
  const std::array<const Checker*, 4> checkers{this, &timeline_groups_, &progress_, &rate_};
  for (const Checker* const each : checkers) {
    if (each->violation() && (each != &rate_ || times_progress_)) return &*each->violation();
  }
  const bool is_too_slow =
      rate_.shortfall() && demands_recovery_ && deadlines_.has(Deadline::kServiceRate);
  return is_too_slow ? &*rate_.shortfall() : nullptr;
}

Marks Liveness::marks() const {
  Marks marks = marks_;
  marks.add(timeline_groups_.marks());
  marks.add(rate_.marks());
  return marks;
}

Duration Liveness::election_deadline() const {
  return config_.node.raft.election_timeout_max * 10 + Duration::seconds(2);
}

Duration Liveness::deadline(Instant fault_at) const {
  return election_deadline() * 2 + config_.node.longer_timeout() * 4 +
         capacity_.time_to_refill(fault_at);
}

void Liveness::on_node_event(Instant /*at*/, const node::NodeEvent& event) {
  if (node::is_any_of<node::Formed, node::InDoubt, node::DoubtOver, node::DiskIsFull,
                      node::DiskHasRoom>(event.body))
    ++changes_of_nodes_;
}

void Liveness::observe(const World& world, bool owes_progress, LoadRules* under_load) {
  const Instant now = world.now();
  count_time(now);
  if (under_load != under_load_ && under_load_ != nullptr) under_load_->suspend(now);
  under_load_ = under_load;
  if (!is_calm_) calm_since_ = now;
  const std::tuple state(world.counts().faults + world.members_version() + world.roles_version() +
                             timeline_groups_.version() + changes_of_nodes_,
                         world.is_intercepting(), world.held() > 0);
  owes_progress_ = owes_progress;
  if (std::exchange(surveyed_, state) != state || now >= next_survey_) survey(world);
  if (std::exchange(delayed_frames_, world.counts().delayed) != world.counts().delayed)
    settled_at_ = std::max(settled_at_, now + aftermath_of(world, capacity_));
  progress_.observe(now, times_progress_ ? situation_ : Situation());
  if (under_load_ != nullptr && under_load_->checks_load)
    under_load_->load.observe(world, std::clamp(settled_at_, calm_since_, now));
}

void Liveness::count_time(Instant now) {
  const auto time = static_cast<std::uint64_t>((now - counted_to_).nanoseconds() / 1'000'000);
  if (time == 0) return;
  counted_to_ = counted_to_ + Duration::milliseconds(static_cast<std::int64_t>(time));
  if (times_progress_ && situation_.has_majority) marks_.add_time(Rule::kProgress, time);
  if (rate_.is_in_force(now)) marks_.add_time(Rule::kRate, time);
  if (under_load_ != nullptr && under_load_->checks_load && under_load_->load.is_in_force(now))
    marks_.add_time(Rule::kLoad, time);
}

void Liveness::survey(const World& world) {
  violations_.set_now(world.now());
  // Survey periodically too, because the state of queues and disks changes without notice.
  next_survey_ = world.now() + election_deadline() / 4;
  judge_stops(world);
  groups_ = world.had_disaster() ? timeline_groups_.groups() : std::vector{whole_cluster(world)};
  for (const NodeId node : all_machines(config_)) progress_.allow(longest_request(world, node));

  const Instant fault_at = world.last_fault_at();
  const Reach worst = worst_reach(world);
  RateChecker::Terms terms{.deadline = deadline(fault_at)};
  // Allow time for lost messages, which are resent after a heartbeat.
  if (worst < Reach::kClear) terms.slack = config_.node.raft.heartbeat_interval * 4;
  situation_ = {.has_leader = true, .last_fault_at = fault_at + capacity_.time_to_refill(fault_at)};
  for (const Group& group : groups_) {
    // Beside a sick member, service is a heuristic, which sim/run/sick_or_dead.h measures.
    if (owes_progress_ && worst >= Reach::kFair && has_quorum(group, at_least(world, Reach::kFair)))
      admit(world, group, terms);
  }
  is_calm_ = situation_.has_majority;
  calm_since_ = is_calm_ ? std::max(calm_since_, fault_at) : world.now();
  if (worst < Reach::kClear) clear_since_ = Instant::never();
  if (worst == Reach::kClear) clear_since_ = std::min(clear_since_, world.now());
  rate_.set_terms(terms);
  const bool has_new_fault =
      std::exchange(surveyed_faults_, world.counts().faults) != world.counts().faults;
  // Also allow for the after-effects that the previous survey() estimated. The end of a slowdown
  // counts as a new fault too, and an estimate made after that end would miss the slowdown.
  const Duration earlier = std::exchange(aftermath_, aftermath_of(world, capacity_));
  if (has_new_fault) settled_at_ = std::max(settled_at_, fault_at + std::max(earlier, aftermath_));
  if (under_load_ != nullptr && under_load_->checks_stability)
    under_load_->stability.survey(world, settled_at_);
  if (has_new_fault || (terms.serving.none() && world.counts().successes > 0)) rate_.restart();

  const Works is_whole = [&](NodeId a, NodeId b) {
    return a != b ||
           !(world.is_struck(a) || world.is_wiped(a) || (world.is_up(a) && world.view(a).doubt));
  };
  if (!world.had_disaster() && std::exchange(has_data_, has_quorum(groups_.front(), is_whole)) &&
      !has_data_)
    marks_.hit("fault budget left");
}

// Adds what this group must achieve to `situation_` and `terms`. Requires: the group has a healthy
// quorum.
void Liveness::admit(const World& world, const Group& group, RateChecker::Terms& terms) {
  const std::optional<NodeId> leader = leader_of(world, group);
  // A bootstrap needs all initial members, and all their links.
  const auto is_forming = [&](NodeId node) {
    return node.value() < config_.nodes && takes_part(world, node) &&
           is_in(world, node, Transient::kBootstrap);
  };
  if (!leader && !world.had_disaster() && std::ranges::any_of(group.nodes, is_forming) &&
      why_not_formed(world, faults_))
    return marks_.hit("excused: bootstrap", times_progress_ ? 1 : 0);
  situation_.has_majority = true;
  situation_.has_leader &= leader.has_value();
  const Works is_healthy = at_least(world, Reach::kFair);
  if (leader) {
    terms.serving[leader->value()] = terms.leaders[leader->value()] = true;
    // Allow time to send a snapshot, because the quorum may depend on a member that needs one.
    terms.deadline =
        terms.deadline + capacity_.time_for_snapshot(world.view(*leader).snapshot_bytes);
  }
  const bool may_stay = leader && leads_quorum(group, is_healthy, *leader);
  for (const NodeId node : group.nodes) {
    const auto has_it = [&](const std::vector<NodeId>& voters) { return raft::has(voters, node); };
    if (!std::ranges::all_of(group.voters, has_it) || !is_healthy(node, node)) continue;
    if (may_stay ? is_healthy(*leader, node) : has_quorum(group, is_healthy, node))
      terms.serving.set(node.value());
  }
}

// A scenario may make a node stop for a cause that the ledger does not record, such as too little
// memory. Unless the scenario demands recovery or the node reports an I/O error, such a stop is a
// violation only if it leaves no working quorum.
void Liveness::judge_stops(const World& world) {
  for (const NodeId node : std::exchange(stopped_, {})) {
    const std::optional<FaultLedger::Stop>& stop = faults_.node(node).stop;
    if (!stop) continue;  // the scenario has already restarted the node
    const bool is_explained = faults_.explains_stop(world, node);
    if (world.had_disaster()) {
      // A peer that had only just started does not count towards a quorum, because the stopped node
      // may not have heard from that peer yet.
      const Works is_known = [&](NodeId a, NodeId b) {
        return at_least(world, Reach::kPoor)(a, b) &&
               (a != b ||
                stop->at - faults_.node(a).changed_at > config_.node.raft.election_timeout_min);
      };
      if (!world.is_wiped(node))  // otherwise the process has not run on the known directory
        timeline_groups_.judge_stop(node, *stop, is_explained, is_known);
      continue;
    }
    timeline_groups_.on_crash(stop->at, node);
    if (is_explained) continue;
    if (demands_recovery_ || stop->reason.code == ErrorCode::kIo) {
      violations_.report("explained-stop",
                         fmt::format("{} stops, and no fault explains it: {}", name_of(node),
                                     stop->reason.message),
                         {.nodes = {node}});
    } else if (const Group all = whole_cluster(world);
               situation_.has_majority && !has_quorum(all, at_least(world, Reach::kPoor))) {
      violations_.report("progress", "no quorum works, and no fault explains it: " +
                                         find_blame(world, faults_, all).text);
    }
  }
}

}  // namespace vesper::sim
