#include "sim/scenario/checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/scenario/finite_disks.h"
#include "sim/world/draws.h"

namespace vesper::sim {

namespace {

ProgressChecker::Bounds bounds_of(const Scenario& scenario) {
  constexpr std::int64_t kMillion = 1'000'000;
  const ClusterSpec& cluster = scenario.cluster;
  const Duration election = cluster.election_timeout_max.value();
  std::int64_t slowest = std::min<std::int64_t>(0, scenario.clock.drift_ppm.value().ppm);
  for (const auto& [node, clock] : scenario.clocks) {
    slowest = std::min(slowest, clock.drift_ppm.value().ppm);
  }
  Duration turn = cluster.turn_delay_max.value();
  for (const Step& step : scenario.steps) {
    if (const auto* slow = std::get_if<actions::Slow>(&step.action)) {
      turn = std::max(turn, slow->delay.value());
    }
    const auto* clock = std::get_if<actions::Clock>(&step.action);
    if (clock == nullptr || !clock->drift_ppm) continue;
    slowest = std::min(slowest, clock->drift_ppm->value().ppm);
  }
  // On a slow clock the limit passes later, and the node's turn may come a little after it.
  const Duration request = cluster.request_timeout.value() / (kMillion + slowest) * kMillion;
  return {.elect = election * 10 + Duration::seconds(2),
          .answer = election * 10 + cluster.request_timeout.value() * 4 + Duration::seconds(2),
          .request = request + turn * 2 + Duration::milliseconds(100)};
}

// Whether these clients ask often enough that some requests must always succeed. Clients whose
// requests or answers are lost do not count: they then ask random nodes, even removed ones.
bool asks_steadily(const ClientsSpec& clients, Parts share) {
  constexpr std::uint64_t kLeast = 2;  // per second
  const bool is_heard = clients.lose_requests.value().per_million == 0 &&
                        clients.lose_answers.value().per_million == 0;
  if (!is_heard || clients.uses_store() || clients.only) return false;
  return clients.rate.value().per_kilosecond / 1'000 * share.per_million >= kLeast * 1'000'000;
}

// Whether these clients wait long enough for a put that meets no fault.
bool waits_for_answers(const Scenario& scenario, const ClientsSpec& clients) {
  const DelaySpec& link = scenario.network.delay;
  // A commit waits for the slowest disk of the fastest quorum.
  std::vector<Duration> syncs;
  for (std::uint32_t node = 0; node < scenario.cluster.nodes.value(); ++node)
    syncs.push_back(mean_of(own_or(scenario.disks, node, scenario.disk).sync));
  std::ranges::sort(syncs);
  return (mean_of(clients.delay.value_or(link)) + mean_of(link)) * 2 + syncs[syncs.size() / 2] <
         clients.timeout.value();
}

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
  for (const Condition* condition : conditions_of(scenario)) {
    if (!condition->stored_values().empty()) return true;
  }
  return has_service_clients(scenario) || has_finite_disk(scenario);
}

// On a disk with a size, segments shrink with the free space.
std::uint64_t least_segment_of(const Scenario& scenario) {
  return has_finite_disk(scenario) ? storage::kSegmentBytesMin
                                   : scenario.cluster.segment_bytes.value();
}

// Whether the quota may refuse the put of a client. The store's model checks each such refusal.
bool is_nearly_full(const World& world, const StoreModel& model) {
  const WorldConfig& config = world.config();
  const std::optional<NodeId> leader = world.leader();
  constexpr std::uint64_t kKeyBytes = 64;  // also covers the numbers that make a short value unique
  return std::ranges::any_of(config.clients, [&](const ClientsSpec& clients) {
    const std::uint64_t bytes = kv::kRecordOverhead + kKeyBytes + clients.value_bytes.value();
    return model.memory() + bytes >
               std::min(config.node.store.memory_max,
                        config.node.store.quota == 0 ? UINT64_MAX : config.node.store.quota) ||
           (leader && exceeds_disks(world.node(*leader), bytes));
  });
}

}  // namespace

Checks::Checks(const Scenario& scenario, bool is_live)
    : scenario_(scenario),
      is_live_(is_live),
      safety_(scenario.cluster.nodes.value(), scenario.cluster.spares.value(),
              scenario.cluster.sessions_max.value()),
      calls_(safety_.applied().altered(), scenario.cluster.store.bytes_max.value(),
             fastest_clock_of(scenario)),
      reads_(scenario.cluster.machines(), scenario.cluster.lease_reads),
      promotions_(scenario.cluster.machines(), promotion_gap_of(scenario)),
      room_(scenario.cluster.machines(),
            std::min(limits::kReserveBytes, least_segment_of(scenario) / 4)),
      progress_(scenario.cluster.machines(), bounds_of(scenario)),
      budget_(scenario.cluster.machines()),
      revisions_(scenario.cluster.machines(),
                 {.sessions = scenario.cluster.sessions_max.value(),
                  .numbers = scenario.cluster.session_numbers_max.value()}) {
  if (is_live) safety_.allow_equal_puts();
  if (may_be_swamped(scenario)) return;
  const bool is_steady = !has_step<actions::Clients>(scenario);
  for (const ClientsSpec& clients : scenario.clients) {
    if (!capacity_.carries_put(clients) || !waits_for_answers(scenario, clients)) continue;
    const Parts puts = clients.put.value();
    const Parts gets{1'000'000 - puts.per_million};
    is_asked_to_put_ = is_asked_to_put_ || (is_steady && asks_steadily(clients, puts));
    is_asked_to_get_ = is_asked_to_get_ || (is_steady && asks_steadily(clients, gets));
  }
}

Observers Checks::observers() {
  if (is_live_) return {&safety_};
  Observers all{&safety_, &reads_, &promotions_, &room_, &history_, &progress_, &budget_, this};
  all.add_all(nodes_->observers());
  all.add(revisions_);
  if (load_.applies()) all.add(load_);
  if (has_disaster(scenario_)) all.add_all({&lineages_, &quorums_});
  // Only if it is needed: the model's memory grows with the length of the run.
  if (needs_model(scenario_)) all.add(calls_);
  return all;
}

Observers Checks::of_one_history() {
  return {&safety_, &reads_,      &promotions_, &room_, &history_,
          &budget_, nodes_.get(), &calls_,      &load_};
}

Marks Checks::marks() const {
  Marks marks = lineages_.marks();
  marks.add(quorums_.marks());
  marks.add(nodes_->marks());
  marks.add(load_.marks());
  marks.hit("fault budget left", budget_.times_left());
  return marks;
}

void Checks::observe_one_cluster(const World& world) {
  if (!is_majority_known_ || members_version_ != world.members_version()) {
    has_majority_ = has_connected_majority(world, Reach::kPoor);
    budget_.observe(world);
    is_majority_known_ = true;
    members_version_ = world.members_version();
  }
  has_leader_ = world.leader().has_value();
}

void Checks::observe_quorums(const World& world) {
  on_clients_end();  // they may ask any cluster
  quorums_.observe(world.now(),
                   [&](NodeId a, NodeId b) { return reach_between(world, a, b) >= Reach::kPoor; });
  has_majority_ = !quorums_.quorums().empty();
  has_leader_ = has_majority_ && std::ranges::all_of(quorums_.quorums(), [&](const auto& each) {
                  return quorums_.leader_of(each).has_value();
                });
}

void Checks::observe(const World& world, bool disturbed) {
  world.had_disaster() ? observe_quorums(world) : observe_one_cluster(world);
  if (!disturbed && !is_degraded_.has_value()) is_degraded_ = is_degraded(world);
  if (disturbed || is_degraded_ == true || !scenario_.at_end.progress)
    undisturbed_since_ = world.now();
  if (load_.applies() && !world.had_disaster())
    load_.observe(world, has_majority_ ? undisturbed_since_ : world.now());
  Instant recovers_from = std::max(world.last_fault_at(), undisturbed_since_);
  if (capacity_.is_limited())
    recovers_from = recovers_from + capacity_.time_to_refill(recovers_from);
  const bool refuses_puts =
      !calls_.model().alarms(calls_.model().now()).empty() || is_nearly_full(world, calls_.model());
  // Clients that repeat their refused puts do not get round to their gets.
  const bool are_clients_busy = refuses_puts && is_asked_to_put_;
  progress_.observe(
      world.now(), {.has_majority = has_majority_ && undisturbed_since_ != world.now(),
                    .has_leader = has_leader_,
                    .last_fault_at = recovers_from,
                    .puts = {world.counts().put_successes, is_asked_to_put_ && !refuses_puts},
                    .gets = {world.counts().get_successes, is_asked_to_get_ && !are_clients_busy}});
}

std::optional<Violation> Checks::at_end(const World& world) const {
  if (auto unnoticed = unnoticed_alteration(world)) return unnoticed;
  // An old keep-alive that is replayed renews its lease, and a swamped leader commits late.
  if (!world.config().remembers_frames && !may_be_swamped(scenario_) &&
      !capacity_.is_overloaded() && !world.had_disaster()) {
    if (auto late = calls_.leases().late(std::max(world.last_fault_at(), undisturbed_since_)))
      return late;
  }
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
std::optional<Violation> Checks::unnoticed_alteration(const World& world) const {
  const Duration interval = scenario_.cluster.check_interval.value();
  if (interval == Duration() || world.had_disaster()) return std::nullopt;
  const Altered& altered = safety_.applied().altered();
  const Instant late = world.now() - bounds_of(scenario_).elect - interval * 3;
  std::vector<NodeId> sound;
  for (std::uint32_t i = 0; i < world.config().all_nodes(); ++i) {
    if (takes_part(world, NodeId(i)) && altered.is_witness(NodeId(i), late)) sound.emplace_back(i);
  }
  if (!are_connected_majority(world, sound)) return std::nullopt;
  const Instant quiet_since = std::max(world.last_fault_at(), undisturbed_since_);
  for (std::uint32_t i = 0; i < world.config().nodes; ++i) {
    const auto since = altered.unnoticed(NodeId(i), quiet_since, late);
    if (!since || !can_vote(world, NodeId(i))) continue;
    return Violation{.invariant = "consistency",
                     .detail = fmt::format("n{} was altered at {} ms and runs on", i,
                                           (*since - Instant()).nanoseconds() / 1'000'000),
                     .at = world.now(),
                     .evidence = {.nodes = {NodeId(i)}}};
  }
  return std::nullopt;
}

Duration Checks::progress_bound() const {
  const ProgressChecker::Bounds bounds = bounds_of(scenario_);
  return bounds.elect + bounds.answer + capacity_.time_to_refill(Instant() + scenario_.duration);
}

}  // namespace vesper::sim
