// Describes what is wrong with each machine's process, disk, processor and clock, for the
// explanation of a failed run.
#include <cstdlib>

#include "sim/check/explain/topics.h"
#include "sim/check/liveness/reach.h"
#include "sim/world/draws.h"

namespace vesper::sim::explain {

namespace {

// A clock drift above this is always reported. With lease reads, a drift above
// RaftConfig::lease_drift_ppm is reported too.
constexpr std::int64_t kLargeDriftPpm = 10'000;

class MachineReport {
 public:
  MachineReport(const Scene& scene, NodeId id, Alike<NodeId>& said)
      : world_(scene.world),
        faults_(scene.ledger.node(id)),
        times_(scene.chronicle.machine(id)),
        id_(id),
        said_(said) {}

  void add() {
    if (!world_.has_begun(id_)) {
      if (world_.members().find(id_) != nullptr) say("not started yet");
      return;
    }
    add_process();
    if (!world_.is_up(id_) || world_.has_stopped(id_)) return;
    add_disk_faults();
    add_disk_speed();
    add_processor();
    add_clock();
    add_own_view();
  }

 private:
  void say(std::string text) { said_.add(id_, std::move(text)); }
  // Whether the delay is long enough to affect the cluster's behaviour.
  bool is_long(Duration delay) const {
    return delay >= world_.config().node.raft.heartbeat_interval;
  }

  void add_process() {
    if (!world_.is_up(id_)) {
      say("down" + since(faults_.changed_at));
    } else if (world_.has_stopped(id_) && faults_.stop) {
      say(fmt::format("stopped itself at {} ({})", time_text(faults_.stop->at),
                      faults_.stop->reason.message));
    } else if (world_.is_paused(id_)) {
      say("paused" + since(faults_.changed_at));
    }
    if (world_.is_wiped(id_) && faults_.wiped) say("disk wiped at " + time_text(*faults_.wiped));
    if (world_.disk(id_).is_unlinked()) say("files deleted while it runs");
    if (faults_.damaged) say("disk or memory damaged at " + time_text(*faults_.damaged));
    if (world_.is_misplaced(id_)) say("at a new address, which the cluster has not recorded");
  }

  void add_disk_faults() {
    const SimDisk& disk = world_.disk(id_);
    if (world_.is_log_stalled(id_)) {
      say("disk stalled" + since(faults_.stalled));
    } else if (disk.is_stalled(storage::DiskLane::kBackground)) {
      say("disk stalled for snapshots and new segments" + since(faults_.stalled));
    }
    if (faults_.error) say("disk error at " + time_text(*faults_.error));
    const bool is_full = world_.view(id_).disk_full;
    if (disk.has_limit()) {
      say((is_full ? "disk full, its space limited" : "disk space limited") + since(faults_.full));
    } else if (const auto size = disk.size(); size && (is_full || disk.used() > *size / 4 * 3)) {
      say(fmt::format("disk {}full, with {} of {} bytes used", is_full ? "" : "nearly ",
                      disk.used(), *size));
    }
  }

  void add_disk_speed() {
    const DiskSpec& spec = world_.disk(id_).config();
    const DiskSpec usual = own_or(world_.config().disks, id_, world_.config().disk);
    const std::string changed = spec == usual ? "" : since(times_.disk_changed);
    if (spec.sync != usual.sync || is_long(mean_of(spec.sync))) {
      say(fmt::format("an fsync takes {}{}", duration_text(mean_of(spec.sync)), changed));
    } else if (world_.disk(id_).has_old_latency() && times_.disk_changed) {
      say("disk still busy with a write from before " + time_text(*times_.disk_changed));
    }
    if (spec.spikes.value() > Parts() && is_long(mean_of(spec.spike))) {
      say(fmt::format("{} of disk operations take {} longer{}",
                      percent_text(spec.spikes.value().per_million),
                      duration_text(mean_of(spec.spike)), changed));
    }
    if (const Bandwidth speed = spec.throughput.value(); speed.is_limited())
      say(fmt::format("disk limited to {} bytes/s{}", speed.bits_per_second / 8, changed));
  }

  void add_processor() {
    const Duration delay = world_.turn_delay_max(id_);
    const bool is_slowed = delay != world_.config().turn_delay_max;
    if (is_slowed || is_long(delay)) {
      say(fmt::format("reacts up to {} late{}", duration_text(delay),
                      is_slowed ? since(times_.slowed) : ""));
    }
    const CpuSpec cpu = own_or(world_.config().cpus, id_, world_.config().cpu);
    if (cpu == CpuSpec()) return;
    say(fmt::format("CPU needs {} per input, {} per KiB and {} per key",
                    duration_text(cpu.per_input.value()), duration_text(cpu.per_kib.value()),
                    duration_text(cpu.per_key.value())));
  }

  void add_clock() {
    const raft::RaftConfig& raft = world_.config().node.raft;
    const std::int64_t drift = std::abs(world_.drift_ppm(id_));
    if (times_.clock_stopped) {
      say("clock stands still" + since(times_.clock_stopped));
    } else if (drift > kLargeDriftPpm || (raft.lease_reads && drift > raft.lease_drift_ppm)) {
      say(fmt::format("clock runs {} {}{}", percent_text(static_cast<std::uint64_t>(drift)),
                      world_.drift_ppm(id_) > 0 ? "fast" : "slow", since(times_.drift_changed)));
    }
    if (times_.longest_jump >= raft.election_timeout_min) {
      say(fmt::format("clock jumped ahead by {} at {}", duration_text(times_.longest_jump),
                      time_text(times_.jumped)));
    }
  }

  // What the node says about itself.
  void add_own_view() {
    const node::Node& node = world_.node(id_);
    if (node.machine() == nullptr) return;
    if (node.view().doubt) say("does not vote until a new leader repairs its log");
    if (const std::optional<node::Ailment> ailment = node.view().ailment)
      say(fmt::format("refuses calls, and says \"{}\"", node::describe(*ailment)));
    if (node.memory().shortage != node::Shortage::kNone) say("short of memory");
  }

  const World& world_;
  const FaultLedger::Node& faults_;
  const Chronicle::Machine& times_;
  const NodeId id_;
  Alike<NodeId>& said_;
};

}  // namespace

Clauses machines(const Scene& scene) {
  Alike<NodeId> said;
  for (const NodeId id : all_machines(scene.world.config())) MachineReport(scene, id, said).add();
  return clauses_of(said);
}

}  // namespace vesper::sim::explain
