#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/search/hunt_faults.h"

namespace vesper::sim {

namespace {

// Writes the chains of one seed.
class DiskChains : public StepChain {
 public:
  using StepChain::StepChain;

  bool has_victims() const { return !victims_.empty(); }

  // First the nodes that other steps damage or wipe, then others.
  void choose_victims(std::uint64_t most) {
    std::set<std::uint64_t> spent;
    for (const Step& step : scenario_.steps) {
      const bool spends = std::holds_alternative<actions::Damage>(step.action) ||
                          std::holds_alternative<actions::Wipe>(step.action);
      if (!spends) continue;
      for (const Selector& node : nodes_of(step.action)->nodes) spent.insert(node.number);
    }
    victims_.assign(spent.begin(), spent.end());
    const std::uint64_t start = draws_.below(nodes_);
    for (std::uint64_t i = 0; i < nodes_ && victims_.size() < most; ++i) {
      const std::uint64_t node = (start + i) % nodes_;
      if (!spent.contains(node)) victims_.push_back(node);
    }
  }

  void stall() {
    const bool is_one = draws_.chance_ppm(700'000);
    const Selector who = is_one ? begin_at_some_node() : everybody();
    auto& stall = next<actions::DiskStall>(who);
    if (draws_.chance_ppm(300'000))
      stall.lane = storage::DiskLane::kLog;
    else if (draws_.chance_ppm(300'000))
      stall.lane = storage::DiskLane::kBackground;
    if (is_one && draws_.chance_ppm(300'000)) crash_and_restart(who, a_while());
    then_at<actions::DiskMend>(who, a_while());
  }

  void spikes() {
    const Selector who = begin_at_some_node();
    auto& slow = next<actions::Disk>(who);
    slow.sync = scenario_.disk.sync;
    slow.spikes = Parts{draws_.between(10'000, 300'000)};
    DelaySpec spike;
    spike.min = ms(draws_.between(50, 1'500));
    slow.spike = spike;
    then_at<actions::Disk>(who, a_while() * 2).sync = scenario_.disk.sync;
  }

  void error() {
    constexpr std::array<DiskOperation, 6> kOperations = {
        DiskOperation::kRead,   DiskOperation::kRead,   DiskOperation::kWrite,
        DiskOperation::kCreate, DiskOperation::kRename, DiskOperation::kSync};
    const Selector who = begin_at_some_node();
    next<actions::DiskError>(who).operation = kOperations[draws_.below(kOperations.size())];
    crash_and_restart(who, a_while() + ms(300));
  }

  // The node is restarted while its disk still fails, and stops again.
  void error_that_lasts() {
    constexpr std::array<DiskOperation, 5> kOperations = {
        DiskOperation::kRead, DiskOperation::kWrite, DiskOperation::kCreate, DiskOperation::kRename,
        DiskOperation::kSync};
    const Selector who = begin_at_some_node();
    auto& error = next<actions::DiskError>(who);
    error.operation = kOperations[draws_.below(kOperations.size())];
    error.lasting = true;
    crash_and_restart(who, a_while());
    then_at<actions::DiskMend>(who, a_while());
    crash_and_restart(who, ms(draws_.below(100)));
  }

  void rot() {
    constexpr std::array<DamagePart, 7> kParts = {DamagePart::kFraming, DamagePart::kSmallFile,
                                                  DamagePart::kRecord,  DamagePart::kFirstRecord,
                                                  DamagePart::kSegment, DamagePart::kSnapshot,
                                                  DamagePart::kSnapshot};
    const Selector who = some_victim();
    next<actions::Damage>(who).part = kParts[draws_.below(kParts.size())];
    crash_and_restart(who, a_while());
  }

  // The node continues to write, or crashes before its next write.
  void wrong_write() {
    const Selector who = some_victim();
    next<actions::Damage>(who).part =
        draws_.chance_ppm(600'000) ? DamagePart::kMisdirected : DamagePart::kLostWrite;
    crash_and_restart(who, draws_.chance_ppm(400'000) ? ms(draws_.below(100)) : a_while());
  }

  void wrong_name() {
    const Selector who = some_victim();
    next<actions::Crash>(who);
    then_at<actions::Damage>(who, ms(draws_.below(300))).part =
        draws_.chance_ppm(500'000) ? DamagePart::kName : DamagePart::kOldName;
    then_at<actions::Restart>(who, Duration());
  }

  // The node finds damage in the middle of its log and removes the segments after it. It crashes
  // while no other node can repair it, and the disk brings one of these segments back.
  void return_after_cut() {
    const Selector who = some_victim();
    next<actions::Crash>(who);
    then<actions::Partition>(Duration()).groups = {{who}, {the_rest()}};
    then_at<actions::Damage>(who, Duration()).part = DamagePart::kSegment;
    then_at<actions::Restart>(who, ms(draws_.below(300)));
    then_at<actions::Crash>(who, ms(draws_.between(50, 1'500)));
    then_at<actions::Damage>(who, Duration()).part = DamagePart::kOldName;
    then_at<actions::Restart>(who, ms(draws_.below(300)));
    then<actions::Heal>(ms(draws_.below(100)));
    crash_and_restart(who, a_while() + ms(300));
  }

  // The node crashes, its disk is damaged, and it restarts. Sometimes it crashes again while it
  // handles the damage.
  void strike(const Selector& victim) {
    constexpr std::array<DamagePart, 10> kParts = {
        DamagePart::kRecord,      DamagePart::kRecord,  DamagePart::kLastRecord,
        DamagePart::kFirstRecord, DamagePart::kSegment, DamagePart::kSnapshot,
        DamagePart::kSnapshot,    DamagePart::kSector,  DamagePart::kFraming,
        DamagePart::kFraming};
    next<actions::Crash>(victim);
    const bool is_short = draws_.chance_ppm(600'000);
    const Duration down = ms(is_short ? draws_.between(1, 200) : draws_.below(3'000));
    then_at<actions::Damage>(victim, down).part = kParts[draws_.below(kParts.size())];
    then_at<actions::Restart>(victim, Duration());
    if (!draws_.chance_ppm(400'000)) return;
    then_at<actions::Crash>(victim, us(draws_.below(12'000)));
    then_at<actions::Restart>(victim, ms(draws_.below(300)));
  }

  // If writes inside files need no space, a log notices a full disk only when its segment is full.
  void fill_and_empty() {
    constexpr std::array<std::uint64_t, 5> kRooms = {0, 700, 5'000, 20'000, 100'000};
    Selector who = leader_all_or_any();
    const std::string name = fresh_name();
    auto& full = next<actions::DiskFull>(who);
    full.room = kRooms[draws_.below(kRooms.size())];
    full.in_place = draws_.chance_ppm(400'000);
    // The later steps use the same node, even if the leader changes.
    if (who.kind == Selector::Kind::kLeader) {
      full.as = name;
      who = named(name);
    }
    const Duration crash_after = ms(draws_.below(4000));
    if (who.kind != Selector::Kind::kAll && draws_.chance_ppm(300'000)) {
      then_at<actions::Crash>(who, crash_after);
      then_at<actions::Restart>(who, ms(draws_.below(1500)));
    }
    then_at<actions::DiskRoom>(who, ms(draws_.between(500, 15'000)));
  }

  void clock_leap() {
    const Selector who = begin_at_some_node();
    next<actions::Clock>(who).jump =
        ms(draws_.chance_ppm(600'000) ? draws_.between(1, 2'000) : draws_.between(2'000, 600'000));
  }

  void clock_stop() {
    const Selector who = begin_at_some_node();
    next<actions::Clock>(who).stands_still = true;
    const bool leaps = draws_.chance_ppm(300'000);
    auto& again = then_at<actions::Clock>(who, a_while());
    again.stands_still = false;
    if (leaps) again.jump = ms(draws_.between(1, 5'000));
  }

  void clock_drift() {
    const Selector who = begin_at_some_node();
    const auto wide = static_cast<std::int64_t>(draws_.below(600'001));
    next<actions::Clock>(who).drift_ppm = Drift{wide - 300'000};
    std::int64_t usual = 0;
    if (who.kind == Selector::Kind::kNode && scenario_.clocks.contains(who.number)) {
      usual = scenario_.clocks.at(who.number).drift_ppm.value().ppm;
    }
    then_at<actions::Clock>(who, a_while() * 2).drift_ppm = Drift{usual};
  }

 private:
  Selector leader_all_or_any() {
    if (draws_.chance_ppm(300'000)) return the_leader();
    if (draws_.chance_ppm(300'000)) return everybody();
    return any_node();
  }
  // The leader or a random node. Later steps use the same node, even if the leader changes.
  Selector begin_at_some_node() {
    if (!draws_.chance_ppm(400'000)) return any_node();
    auto& note = first<actions::Note>();
    note.nodes = {the_leader()};
    note.as = fmt::format("d{}", scenario_.steps.size());
    return named(note.as);
  }
  // The next step of a chain that begin_at_some_node may have begun.
  template <class Does>
  Does& next(const Selector& who) {
    auto& action = who.kind == Selector::Kind::kName ? then<Does>(Duration()) : first<Does>();
    action.nodes = {who};
    return action;
  }
  template <class Does>
  Does& then_at(const Selector& who, Duration after) {
    auto& action = then<Does>(after);
    action.nodes = {who};
    return action;
  }
  Selector some_victim() { return node_number(victims_[draws_.below(victims_.size())]); }
  Duration a_while() {
    return ms(draws_.chance_ppm(500'000) ? draws_.between(1, 300) : draws_.between(300, 6'000));
  }
  void crash_and_restart(const Selector& who, Duration after) {
    then_at<actions::Crash>(who, after);
    then_at<actions::Restart>(who, ms(draws_.below(800)));
  }

  std::vector<std::uint64_t> victims_;
};

using DiskChain = void (DiskChains::*)();

class Tears : public StepChain {
 public:
  using StepChain::StepChain;

  void tear_sparse() {
    write(first<actions::Put>()).sparse = true;
    tear();
  }

  // A short value replaces it soon, so that snapshots stay small.
  void tear_long() {
    std::string& value = write(first<actions::Put>()).value;
    for (const std::uint64_t bytes = draws_.between(2'000, 20'000); value.size() < bytes;)
      value += "VGR3VMR3.";
    tear();
    write(then<actions::Put>(some_time()));
  }

 private:
  actions::Put& write(actions::Put& put) {
    put.nodes = {the_leader()};
    put.key = "torn";
    put.value = fresh_name();
    return put;
  }

  void tear() {
    auto& crash = on_disk<actions::Crash>({.op = "write",
                                           .lane = storage::DiskLane::kLog,
                                           .nth = draws_.between(1, nodes_),
                                           .after = true});
    crash.on_crash = CrashLoss::kLoseSector;
    const Selector who = choose(crash, named("writer"));
    then<actions::Restart>(some_time()).nodes = {who};
  }
};

}  // namespace

void draw_hunt_damage(RandomStream draws, FaultWindow window, Scenario& scenario) {
  const std::uint64_t nodes = scenario.cluster.nodes.value();
  const std::uint64_t most = (nodes - 1) / 2;
  if (!draws.chance_ppm(500'000) || most == 0) return;
  if (fetches_slowly(scenario.cluster)) return;
  const std::uint64_t first = draws.below(nodes);
  const std::uint64_t victims = draws.between(1, most);
  const Duration gap = ms(draws.between(2'000, 12'000));
  window.to = window.middle();
  DiskChains chains(draws, scenario);
  at_random_times(draws, window, gap, [&](Duration at) {
    chains.at(at);
    chains.strike(node_number((first + draws.below(victims)) % nodes));
  });
}

void draw_hunt_full_disks(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(250'000)) return;
  // Small segments fill up quickly.
  scenario.cluster.segment_bytes = 16 * 1024;
  const Duration gap = ms(draws.between(4000, 15'000));
  DiskChains chains(draws, scenario);
  at_random_times(draws, window, gap, [&](Duration at) {
    chains.at(at);
    chains.fill_and_empty();
  });
}

void draw_hunt_disks(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (!draws.chance_ppm(450'000)) return;
  if (draws.chance_ppm(200'000)) scenario.disk.spikes = Parts{draws.between(1'000, 30'000)};
  constexpr std::array<DiskChain, 4> kHarmless = {
      &DiskChains::stall, &DiskChains::spikes, &DiskChains::error, &DiskChains::error_that_lasts};
  constexpr std::array<DiskChain, 3> kHarmful = {&DiskChains::rot, &DiskChains::wrong_write,
                                                 &DiskChains::wrong_name};
  DiskChains chains(draws, scenario);
  const Duration gap = ms(draws.between(3'000, 12'000));
  if (draws.chance_ppm(600'000)) {
    draw_chains(draws, window, gap, chains, some_of(kHarmless, draws, 400'000, 400'000));
  }
  if (fetches_slowly(scenario.cluster)) return;
  const std::uint64_t nodes = scenario.cluster.nodes.value();
  const bool leaves_budget = draws.chance_ppm(80'000);
  const std::uint64_t most = leaves_budget ? nodes / 2 + 1 : (nodes - 1) / 2;
  chains.choose_victims(most);
  if (!chains.has_victims() || !draws.chance_ppm(700'000)) return;
  window.to = window.middle();
  draw_chains(draws, window, gap, chains, some_of(kHarmful, draws, 400'000, 400'000));
}

// Many of these faults, but in few seeds. They need a log of several segments, so most of these
// seeds have no snapshots. With membership changes, too many runs would end without a majority.
void draw_hunt_returned_segments(RandomStream draws, FaultWindow window, Scenario& scenario) {
  const std::uint64_t most = (scenario.cluster.nodes.value() - 1) / 2;
  if (!draws.chance_ppm(40'000) || most == 0 || scenario.cluster.spares.value() > 0) return;
  if (fetches_slowly(scenario.cluster)) return;
  scenario.cluster.segment_bytes = 16 * 1024;
  if (draws.chance_ppm(800'000)) {
    scenario.cluster.snapshot_entries = ClusterSpec().snapshot_entries;
    scenario.cluster.snapshot_bytes = ClusterSpec().snapshot_bytes;
  }
  DiskChains chains(draws, scenario);
  chains.choose_victims(most);
  window.to = window.middle();
  const Duration gap = ms(draws.between(2'000, 8'000));
  draw_chains(draws, window, gap, chains, std::array<DiskChain, 1>{&DiskChains::return_after_cut});
}

// Not with lease reads, which allow only for the constant drift of each clock. A lease lasts for a
// time on the leader's clock, and voters withhold their votes for a time on their own clocks
// (core/raft/lease.cc). A voter votes too early if its clock jumps ahead by more than the drift
// limit allows over one election timeout. The lease ends too late if the leader's clock stops or is
// slower than the limit. In both cases another leader can be elected during the lease. That is not
// a bug: --lease-reads trusts the clocks. (A jump of the leader's clock or a stop of a voter's is
// safe, but the leader at that step is not known here.) The rest of the core uses clocks only to
// decide when to try something, never what is true.
void draw_hunt_clocks(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (scenario.cluster.lease_reads || !draws.chance_ppm(350'000)) return;
  constexpr std::array<DiskChain, 3> kClocks = {&DiskChains::clock_leap, &DiskChains::clock_stop,
                                                &DiskChains::clock_drift};
  DiskChains chains(draws, scenario);
  const Duration gap = ms(draws.between(2'000, 10'000));
  draw_chains(draws, window, gap, chains, some_of(kClocks, draws, 400'000, 400'000));
}

void draw_hunt_sparse_tears(RandomStream draws, FaultWindow window, Scenario& scenario) {
  if (scenario.cluster.version.value() < kVersion3.value() || !draws.chance_ppm(100'000)) return;
  Tears tears(draws, scenario);
  draw_chains(draws, window, Duration::seconds(8), tears, std::array{&Tears::tear_sparse});
}

void draw_hunt_long_values(RandomStream draws, FaultWindow window, Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  if (!draws.chance_ppm(120'000)) return;
  if (cluster.snapshot_chunk_bytes.value() <= 512 || cluster.store.memory_limit.value() != 0)
    return;
  Tears tears(draws, scenario);
  draw_chains(draws, window, Duration::seconds(8), tears, std::array{&Tears::tear_long});
}

}  // namespace vesper::sim
