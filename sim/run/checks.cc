#include "sim/run/checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/run/finite_disks.h"
#include "sim/world/draws.h"

namespace vesper::sim {

namespace {

// Two rounds of one election timeout each, on a leader's clock that may be slow. If a clock stops
// or jumps, nobody can tell how long a round took.
Duration promotion_gap_of(const Scenario& scenario) {
  if (has_step<actions::Clock>(scenario)) return Duration::seconds(24 * 3600);
  return scenario.cluster.election_timeout_min.value() * 5 / 2;
}

Drift fastest_clock_of(const Scenario& scenario) {
  Drift fastest = std::max(Drift(), scenario.clock.drift_ppm.value());
  for (const Step& step : scenario.steps) {
    const auto* clock = std::get_if<actions::Clock>(&step.action);
    if (clock != nullptr && clock->drift_ppm)
      fastest = std::max(fastest, clock->drift_ppm->value());
  }
  for (const auto& [node, clock] : scenario.clocks)
    fastest = std::max(fastest, clock.drift_ppm.value());
  return fastest;
}

bool needs_model(const Scenario& scenario) {
  if (!condition_values(scenario, &Condition::stored_values).empty()) return true;
  return has_service_clients(scenario) || has_finite_disk(scenario);
}

// On a disk with a size, segments shrink with the free space.
std::uint64_t least_segment_of(const Scenario& scenario) {
  return has_finite_disk(scenario) ? storage::kSegmentBytesMin
                                   : scenario.cluster.segment_bytes.value();
}

// A swamped leader commits the end of a lease late. If the clients can swamp the leader, leases are
// due only after the clients have stopped.
bool times_leases_under_load(const Scenario& scenario, const Capacity& capacity) {
  return scenario.at_end.deadlines.has(Deadline::kLeaseLate) && capacity.carries_puts() &&
         !capacity.is_overloaded();
}

}  // namespace

Checks::Checks(const Scenario& scenario)
    : scenario_(scenario),
      safety_(scenario.cluster.nodes.value(), scenario.cluster.spares.value(),
              scenario.cluster.sessions_max.value()),
      calls_(safety_.applied().altered(), scenario.cluster.store.bytes_max.value(),
             fastest_clock_of(scenario), scenario.cluster.store.request_limits()) {}

FullChecks::FullChecks(const Scenario& scenario)
    : Checks(scenario),
      reads_(scenario.cluster.machines(), scenario.cluster.lease_reads),
      promotions_(scenario.cluster.machines(), promotion_gap_of(scenario)),
      room_(scenario.cluster.machines(),
            std::min(limits::kReserveBytes, least_segment_of(scenario) / 4)),
      revisions_(scenario.cluster.machines(),
                 {.sessions = scenario.cluster.sessions_max.value(),
                  .numbers = scenario.cluster.session_numbers_max.value()}),
      lineage_clients_(lineages_, fastest_clock_of(scenario), scenario.at_end.linearizable),
      unswamped_at_(times_leases_under_load(scenario, Capacity(config_)) ? Instant()
                                                                         : Instant::never()) {}

Observers FullChecks::observers() {
  Observers all{&safety_, &reads_, &promotions_, &room_, &history_};
  all.add_all(nodes_->observers());
  all.add(revisions_);
  if (scenario_.cluster.auto_replace || has_step<actions::LateMount>(scenario_) ||
      has_step<actions::WrongDirectory>(scenario_))
    all.add(replacements_);
  if (has_disaster(scenario_)) all.add_all(Observers{&lineages_, &lineage_clients_});
  all.add_all(liveness_.observers(has_disaster(scenario_)));
  // Only if it is needed: the model's memory grows with the length of the run.
  if (needs_model(scenario_)) all.add(calls_);
  return all;
}

Observers FullChecks::of_one_history() {
  Observers all{&safety_,  &reads_,      &promotions_, &room_,
                &history_, nodes_.get(), &calls_,      &replacements_};
  all.add_all(liveness_.of_one_history());
  return all;
}

Marks FullChecks::marks() const {
  Marks marks = lineages_.marks();
  marks.add(safety_.marks());
  if (scenario_.at_end.linearizable) {
    marks.add(history_.marks());
    marks.add(calls_.marks());
  }
  marks.add(nodes_->marks());
  marks.add(replacements_.marks());
  marks.add(liveness_.marks());
  return marks;
}

bool FullChecks::is_recovering(const World& world) const {
  const Instant now = world.now();
  // A lease that the load keeps from ending would end once the clients have stopped.
  const bool is_overdue =
      has_time_for_leases(world, liveness_.calm_since()) && calls_.leases().has_overdue(now);
  return is_overdue || liveness_.rate().is_recovering(now, liveness_.calm_since());
}

bool FullChecks::awaits_lease(const World& world, Instant since) const {
  return has_time_for_leases(world, since) && calls_.leases().has_abandoned(since);
}

bool FullChecks::has_time_for_leases(const World& world, Instant since) const {
  const Instant now = world.now();
  return !world.had_disaster() && leases_due_since() < now &&
         now - since < liveness_.deadline(now) + LeaseChecker::kLongestAwaited * 2;
}

// An old keep-alive that is replayed renews its lease.
Instant FullChecks::leases_due_since() const {
  return std::max(unswamped_at_,
                  config_.remembers_frames ? liveness_.clear_since() : liveness_.calm_since());
}

std::optional<Violation> FullChecks::late_lease(const World& world) const {
  const Instant since = leases_due_since();
  if (since >= world.now()) return std::nullopt;
  const bool is_timed = scenario_.at_end.deadlines.has(Deadline::kLeaseLate);
  if (world.had_disaster()) return is_timed ? lineage_clients_.late_lease(since) : std::nullopt;
  // Only a leader ends leases. So time counts up to the last write, or up to now if a leader is
  // idle. An election or a commit that takes too long breaks the invariant `progress`.
  const std::optional<NodeId> leader = world.leader();
  const bool is_idle = leader && world.view(*leader).applied == world.view(*leader).last;
  // Without the deadline, a leader that is still busy may end its leases slowly.
  if (!is_timed && !is_idle) return std::nullopt;
  return calls_.leases().late(
      since, scenario_.at_end.recovery && is_idle ? std::optional(world.now()) : std::nullopt);
}

std::optional<Violation> FullChecks::at_end(const World& world) const {
  if (auto unnoticed = unnoticed_alteration(world)) return unnoticed;
  if (auto late = late_lease(world)) return late;
  if (!scenario_.at_end.linearizable) return std::nullopt;
  const Linearizability judged = history_.judged();
  if (judged.ok()) return std::nullopt;
  return Violation{.invariant = "linearizability",
                   .detail = judged.detail,
                   .at = world.now(),
                   .evidence = {.operations = judged.operations}};
}

// Without faults, nodes compare their states within one interval after an election and an applied
// entry, and find a difference at the next comparison at the latest. This needs a majority with the
// correct state: two nodes that differ cannot tell which of them is wrong.
std::optional<Violation> FullChecks::unnoticed_alteration(const World& world) const {
  const Duration interval = scenario_.cluster.check_interval.value();
  if (interval == Duration() || world.had_disaster()) return std::nullopt;
  const Altered& altered = safety_.applied().altered();
  const Instant late = world.now() - liveness_.election_deadline() - interval * 3;
  Group sound = whole_cluster(world);
  std::erase_if(sound.nodes, [&](NodeId node) { return !altered.is_witness(node, late); });
  if (!has_quorum(sound, at_least(world, Reach::kFair))) return std::nullopt;
  const Instant quiet_since = liveness_.calm_since();
  for (std::uint32_t i = 0; i < world.config().nodes; ++i) {
    const auto since = altered.unnoticed(NodeId(i), quiet_since, late);
    if (!since || !has_quorum(whole_cluster(world), at_least(world, Reach::kFair), NodeId(i)))
      continue;
    return Violation{.invariant = "consistency",
                     .detail = fmt::format("n{} was altered at {} ms and runs on", i,
                                           (*since - Instant()).nanoseconds() / 1'000'000),
                     .at = world.now(),
                     .evidence = {.nodes = {NodeId(i)}}};
  }
  return std::nullopt;
}

}  // namespace vesper::sim
