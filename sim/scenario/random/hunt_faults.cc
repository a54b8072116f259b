#include "sim/scenario/random/hunt_faults.h"

namespace vesper::sim::hunt {

namespace {

// --- Processes ---

void restart_after(StepChain& chain, const Selector& who, Duration time) {
  chain.on<actions::Crash>(who, time).on_crash = chain.some_loss();
  chain.on<actions::Restart>(who, ms(chain.below(chain.percent(50) ? 20 : 800)));
}

void crash_repeatedly(StepChain& chain, const Selector& who) {
  const Duration most = chain.percent(60) ? ms(20) : chain.election;
  restart_after(chain, who, {});
  for (std::uint64_t left = chain.between(1, 5); left > 0; --left)
    restart_after(chain, who, chain.between(Duration(), most));
}

void crash_at_disk(StepChain& chain, const Selector& who) {
  DiskMatch at{.node = who};
  at.op = chain.one_of<const char*>(
      {"", "", "", "sync", "write", "create", "rename", "remove", "sync-directory"});
  if (chain.percent(60))
    at.lane = chain.percent(40) ? storage::DiskLane::kLog : storage::DiskLane::kBackground;
  at.nth = chain.between(1, at.op.empty() ? 10 : 2);
  at.after = chain.percent(50);
  auto& step = chain.on_disk<actions::Crash>(std::move(at));
  step.nodes = {named("writer")};
  step.on_crash = chain.some_loss();
  chain.lasts(chain.some_time() / 2);
}

void crash_at_message(StepChain& chain, const Selector& who) {
  auto& step = chain.on_message<actions::Crash>({.from = {who}, .nth = chain.between(1, 6)});
  step.mid_turn = chain.percent(40);
  step.nodes = {named(step.mid_turn || chain.percent(60) ? "sender" : "receiver")};
  step.on_crash = chain.some_loss();
  chain.lasts(chain.some_time());
}

void stop_gracefully(StepChain& chain, const Selector& who) {
  const Duration down = chain.some_time();
  chain.on<actions::Stop>(who).down_for = down;
  chain.expect_to_wait(down);
}

void slow_down(StepChain& chain, const Selector& who) {
  chain.on<actions::Slow>(who).delay = chain.some_time();
  chain.lasts(chain.some_time() * 2);
}

// Not with lease reads, which trust the clocks within their drift limit (core/raft/lease.cc). The
// rest of the core uses clocks only to decide when to try something, never what is true.
void disturb_clock(StepChain& chain, const Selector& who) {
  if (chain.scenario.cluster.lease_reads) return;
  auto& clock = chain.on<actions::Clock>(who);
  if (chain.percent(40)) {
    clock.jump = ms(chain.between(1, chain.percent(60) ? 2'000 : 600'000));
    return;
  }
  if (chain.percent(50)) {
    clock.stands_still = true;
  } else {
    clock.drift_ppm = Drift{static_cast<std::int64_t>(chain.below(600'001)) - 300'000};
  }
  chain.lasts(chain.some_time() * 2);
}

// Flips a bit of a value, or makes the node apply a put that no other has. No model says what such
// a node replies, so no client may read the key, or depend on the store's size. A new member would
// copy a wrong state, and two voters cannot tell which of them is right.
void alter_memory(StepChain& chain, const Selector& who) {
  const Scenario& scenario = chain.scenario;
  const ClusterSpec& cluster = scenario.cluster;
  const bool has_quota = cluster.store.bytes_max != StoreSpec().bytes_max ||
                         cluster.store.quota.value() != 0 || scenario.disk.size.value() != Size();
  if (cluster.check_interval.value() == Duration() || chain.nodes < 3 ||
      cluster.spares.value() > 0 || has_quota || chain.has_service_workload() ||
      has_step<actions::ByClient>(scenario) || has_disaster(scenario) ||
      has_step<actions::Alter>(scenario))
    return;
  const bool is_bit = chain.percent(50);
  if (is_bit) chain.then<actions::Put>() = {{{the_leader()}}, "altered", "\"sound\""};
  chain.then<actions::Alter>(chain.some_time()) = {{{who}}, "altered", is_bit ? "" : "\"wrong\""};
}

// --- Links ---

// Some or all of the node's links, in one direction or in both.
template <class Does>
Does& on_links_of(StepChain& chain, const Selector& who) {
  // A leader sends far more than it receives.
  if (chain.are_for_good && chain.percent(60)) return chain.on_link<Does>(who, the_rest());
  Does& step = chain.on_link<Does>(who, chain.percent(80) ? the_rest() : chain.any_follower());
  if (chain.nodes >= 5 && chain.percent(20)) step.to = {follower(0), follower(1)};
  step.both = chain.percent(30);
  if (chain.percent(35)) std::swap(step.from, step.to);
  chain.lasts(chain.some_time() * 2);
  return step;
}

template <class Does>
void break_links(StepChain& chain, const Selector& who) {
  on_links_of<Does>(chain, who);
}

// Heartbeats pass, and little else.
void lose_entries(StepChain& chain, const Selector& who) {
  auto& link = on_links_of<actions::Link>(chain, who);
  if (chain.percent(50)) {
    link.drop_above = Size{chain.between(100, 600)};
  } else {
    link.drop_bulk = Parts{1'000'000};
  }
}

void degrade_links(StepChain& chain, const Selector& who) {
  auto& link = on_links_of<actions::Link>(chain, who);
  if (chain.percent(50)) {
    link.drop = Parts{chain.between(100'000, 700'000)};
  } else {
    link.delay = DelaySpec{.min = chain.percent_of(chain.election, 10, 100)};
  }
}

// --- Disks ---

void slow_disk(StepChain& chain, const Selector& who) {
  auto& disk = chain.on<actions::Disk>(who);
  disk.sync.min = ms(chain.between(20, 400));
  if (chain.percent(40)) {
    disk.sync = chain.scenario.disk.sync;
    disk.spikes = Parts{chain.between(10'000, 300'000)};
    disk.spike = DelaySpec{.min = ms(chain.between(50, 1'500))};
  }
  chain.lasts(chain.some_time() * 2);
}

// With a lasting error, the node is restarted while its disk still fails, and stops again.
void fail_disk(StepChain& chain, const Selector& who) {
  using enum DiskOperation;
  const bool lasts = chain.percent(30);
  auto& error = chain.on<actions::DiskError>(who);
  error.operation =
      chain.one_of<DiskOperation>({kRead, kRead, kWrite, kCreate, kRename, kSync, kSync});
  error.lasting = lasts;
  if (chain.percent(25)) return chain.expect_to_wait(chain.election);
  restart_after(chain, who, chain.some_time());
  if (!lasts) return;
  chain.on<actions::DiskMend>(who, chain.some_time());
  restart_after(chain, who, {});
}

// Mostly the earlier one again, because a cluster must stop if a majority has lost data.
Selector victim_of_damage(StepChain& chain, const Selector& who) {
  chain.await_bootstrap();
  for (const Step& step : chain.scenario.steps) {
    if (node::is_any_of<actions::Damage, actions::Wipe>(step.action) &&
        chain.percent(chain.nodes < 5 ? 90 : 50))
      return nodes_of(step.action)->nodes.front();
  }
  return who;
}

// The node runs on for a while, and may read or send the damaged part.
void rot(StepChain& chain, const Selector& who) {
  using enum DamagePart;
  const Selector victim = victim_of_damage(chain, who);
  chain.on<actions::Damage>(victim).part =
      chain.one_of<DamagePart>({kFraming, kSmallFile, kRecord, kFirstRecord, kSegment, kSnapshot,
                                kSnapshot, kMisdirected, kMisdirected, kLostWrite, kLostWrite});
  restart_after(chain, victim, chain.some_time());
}

// The node finds damage in the middle of its log and removes the segments after it. It crashes
// while no other node can repair it, and the disk brings one of these segments back.
void return_cut_segment(StepChain& chain, const Selector& who) {
  const Selector victim = victim_of_damage(chain, who);
  chain.then<actions::Partition>().groups = {{victim}, {the_rest()}};
  for (const DamagePart part : {DamagePart::kSegment, DamagePart::kOldName}) {
    chain.on<actions::Crash>(victim, ms(chain.between(50, 500)));
    chain.on<actions::Damage>(victim).part = part;
    chain.on<actions::Restart>(victim);
  }
  chain.then<actions::Heal>(ms(chain.below(100)));
  restart_after(chain, victim, chain.some_time());
}

// Power fails while a value is written that is nearly all zeros, or that looks like the WAL's own
// framing and may not fit into a segment.
void tear_value(StepChain& chain, const Selector& who) {
  const ClusterSpec& cluster = chain.scenario.cluster;
  if (cluster.store.memory_limit.value() != 0) return;
  actions::Put put{{{the_leader()}}, "torn", chain.fresh_name()};
  put.sparse = chain.percent(50);
  for (const std::uint64_t bytes = chain.between(2'000, 20'000);
       !put.sparse && put.value.size() < bytes;)
    put.value += "VGR3VMR3.";
  chain.then<actions::Put>() = put;
  chain.on_disk<actions::Crash>(
      {.node = who, .op = "write", .lane = storage::DiskLane::kLog, .after = true}) = {
      {{named("writer")}}, CrashLoss::kLoseSector};
  chain.on<actions::Restart>(who, chain.some_time());
  // So that snapshots stay small.
  chain.then<actions::Put>(chain.election) = {{{the_leader()}}, "torn", chain.fresh_name()};
}

constexpr FaultKind kProcessFaults[] = {
    {"crash", crash, 5, true},      {"pause", pause_process, 2, true}, {"slow", slow_down, 1, true},
    {"crash", crash_repeatedly, 2}, {"crash", crash_at_message, 3},    {"stop", stop_gracefully, 2},
    {"clock", disturb_clock, 2},    {"alter", alter_memory, 2},
};

constexpr FaultKind kLinkFaults[] = {
    {"cut", isolate, 3, true},
    {"cut", break_links<actions::Cut>, 3, true},
    {"clog", break_links<actions::Clog>, 2, true},
    {"link", lose_entries, 2, true},
    {"link", narrow_links, 3, true},
    {"link", degrade_links, 2, true},
};

constexpr FaultKind kDiskFaults[] = {
    {"disk", slow_disk, 2, true},
    {"disk-stall", stall_disk, 4, true},
    {"disk-full", fill_disk, 7, true},
    {"crash", crash_at_disk, 6},
    {.word = "disk-error", .add = fail_disk, .weight = 3, .needs_crash = true},
    {.word = "damage", .add = damage, .weight = 2, .needs_crash = true},
    {.word = "damage", .add = rot, .weight = 3, .needs_crash = true},
    {.word = "damage", .add = return_cut_segment, .needs_crash = true},
    {"crash", tear_value},
};

}  // namespace

void crash(StepChain& chain, const Selector& who) {
  chain.on<actions::Crash>(who).on_crash = chain.some_loss();
  chain.lasts(chain.some_time());
}

void pause_process(StepChain& chain, const Selector& who) {
  chain.on<actions::Pause>(who);
  chain.lasts(chain.some_time());
}

void isolate(StepChain& chain, const Selector& who) {
  chain.on_link<actions::Cut>(who, the_rest()).both = true;
  chain.lasts(chain.some_time() * 2);
}

// To a part of what the clients write, beside the heartbeats and read indexes. A leader could not
// give way over a link that cannot carry even those (apps/manual/concepts/failures.md).
void narrow_links(StepChain& chain, const Selector& who) {
  constexpr std::uint64_t kControlBytes = 200;
  const std::uint64_t share = chain.between(1, 10);
  std::uint64_t bytes = kControlBytes * (chain.has_service_workload() ? 100 : 40);
  for (const ClientsSpec& each : chain.scenario.clients)
    bytes += each.rate.value().per_kilosecond *
             (kControlBytes + each.value_bytes.value() * share / 100) / 1000;
  const Bandwidth narrow = Bandwidth::of_bytes(bytes);
  on_links_of<actions::Link>(chain, who).bandwidth = narrow;
}

void stall_disk(StepChain& chain, const Selector& who) {
  auto& stall = chain.on<actions::DiskStall>(who);
  if (chain.percent(60))
    stall.lane = chain.percent(50) ? storage::DiskLane::kLog : storage::DiskLane::kBackground;
  chain.lasts(chain.some_time() * 2);
}

// If writes inside files need no space, a log notices a full disk only when its segment is full.
void fill_disk(StepChain& chain, const Selector& who) {
  auto& full = chain.on<actions::DiskFull>(who);
  full.room = chain.below(chain.one_of({1, 1, 1, 2'000, 6'000, 100'000}));
  full.in_place = chain.percent(50);
  chain.lasts(ms(chain.between(300, 6'000)));
}

void damage(StepChain& chain, const Selector& who) {
  using enum DamagePart;
  const Selector victim = victim_of_damage(chain, who);
  chain.on<actions::Crash>(victim);
  chain.on<actions::Damage>(victim).part =
      chain.one_of<DamagePart>({kRecord, kRecord, kLastRecord, kFirstRecord, kSegment, kSnapshot,
                                kSnapshot, kSector, kFraming, kName, kOldName});
  chain.on<actions::Restart>(victim, chain.some_time() / 2);
}

std::span<const FaultKind> process_faults() {
  return kProcessFaults;
}

std::span<const FaultKind> link_faults() {
  return kLinkFaults;
}

std::span<const FaultKind> disk_faults() {
  return kDiskFaults;
}

std::vector<FaultKind> all_faults() {
  std::vector<FaultKind> kinds;
  for (const auto all :
       {process_faults(), link_faults(), disk_faults(), fault_sequences(), operations()})
    kinds.insert(kinds.end(), all.begin(), all.end());
  return kinds;
}

FaultKind draw_lasting_fault(Dice& draws) {
  std::vector<FaultKind> kinds;
  for (const auto all : {process_faults(), link_faults(), disk_faults()})
    std::ranges::copy_if(all, std::back_inserter(kinds), &FaultKind::may_last);
  return draws.weighted(kinds);
}

}  // namespace vesper::sim::hunt
