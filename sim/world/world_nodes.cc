// The lives of nodes: how they take turns, pause and crash.
#include <fmt/format.h>

#include <utility>

#include "core/raft/raft.h"
#include "core/snapshot/snapshots.h"
#include "core/storage/disk_plan.h"
#include "core/storage/small_file.h"
#include "core/store/command.h"
#include "sim/world/acting_node.h"
#include "sim/world/named.h"
#include "sim/world/world.h"

namespace vesper::sim {

namespace {

constexpr DrawKey kClusterIdentity{Purpose::kIdentity, limits::kNodes};
// The frames and requests that can wait for a paused process, as in socket buffers. More are lost.
constexpr std::size_t kInboxTraffic = 4096;

std::vector<raft::Entry> entries_of(const Preset& preset) {
  std::vector<raft::Entry> entries;
  for (const Term term : preset.entry_terms) {
    const LogPosition position{term, Index(entries.size() + 1)};
    // As Log Matching requires, the same position has the same command in every log.
    const std::string key = fmt::format("preset{}", position.index.value());
    const std::string value = fmt::format("\"t{}\"", term.value());
    std::vector<std::byte> payload;
    kv::encode_put(as_bytes(key), as_bytes(value), payload);
    entries.push_back(raft::Entry::make(position, raft::EntryKind::kCommand, payload));
  }
  return entries;
}

}  // namespace

Random random_of(const WorldConfig& config, const Machine& machine) {
  return Random(
      Random(config.seed).draw({Purpose::kScenario, machine.id.value(), 1}, machine.life));
}

Machine::Machine(WorldImpl& world, MachineId machine_id)
    : id(machine_id),
      clock(world.now, own_or(world.config.clocks, first_id_of(id), ClockSpec())),
      disk({.node = first_id_of(id),
            .random = Random(world.config.seed),
            .config = own_or(world.config.disks, first_id_of(id), world.config.disk)},
           *this),
      cpu(own_or(world.config.cpus, first_id_of(id), world.config.cpu)),
      turn_delays(Random(world.config.seed), {Purpose::kTurnDelay, id.value()}),
      turn_delay_max(world.config.turn_delay_max),
      world_(world) {}

// --- Calls of a node, forwarded to the world ---

void Machine::send(NodeId to, ByteView frame) {
  // A real client may add a member that has no machine.
  if (is_silenced || to.value() >= world_.machines.size()) return;
  cpu.count_bytes(frame.size());
  world_.send_frame(*this, to, frame);
}
void Machine::answer(RequestId request, const node::Answer& answer) {
  if (is_silenced) return;
  world_.observers_of_node(*this).tell<&WorldObserver::on_request_answered>(world_.now, member,
                                                                            request, answer);
  if (!namesake) world_.answer(*this, request, answer);  // a namesake has lost its clients
}
void Machine::StandInClients::answer(RequestId request, const node::Answer& answer) {
  if (machine.is_silenced) return;
  WorldImpl& world = machine.world_;
  world.observers_of_requests(machine).tell<&WorldObserver::on_request_answered>(
      world.now, machine.member, request, answer);
  world.answer(machine, request, answer);
}
void Machine::on_ready(const node::NodeView& seen, const raft::Ready& ready) {
  world_.tell_of<&WorldObserver::on_ready>(*this, seen, ready);
}
void Machine::on_send(const node::NodeView& seen, const raft::Message& message) {
  if (is_silenced) return;
  world_.tell_of<&WorldObserver::on_send>(*this, seen, message);
}
void Machine::on_log_submitted(const node::NodeView& seen, std::uint64_t ticket, WriteId last) {
  if (is_silenced) return;
  world_.tell_of<&WorldObserver::on_log_submitted>(*this, seen, ticket, last);
}
void Machine::on_restored(const node::NodeView& seen, LogPosition last, std::uint64_t state_hash) {
  world_.tell_of<&WorldObserver::on_restored>(*this, seen, last, state_hash);
}

void Machine::on_applied(const node::NodeView& seen, const raft::Entry& entry,
                         const node::Applied& applied) {
  world_.stir(applied.state_hash.value_or(0) ^ entry.index().value());
  world_.count_verdict(entry.index(), applied.verdict);
  world_.tell_of<&WorldObserver::on_applied>(*this, seen, entry, applied);
}
void Machine::on_configuration(const node::NodeView& seen, Index index,
                               const raft::Configuration& configuration) {
  ++world_.members_version;
  world_.meet_cluster(*this, seen.cluster);
  world_.tell_of<&WorldObserver::on_configuration>(*this, seen, index, configuration);
}
void Machine::on_event(const node::NodeEvent& event) {
  if (std::holds_alternative<node::InDoubt>(event.body)) ++world_.counts.doubts;
  if (std::holds_alternative<node::DoubtOver>(event.body)) ++world_.counts.repairs;
  world_.meet_cluster(*this, event.view.cluster);
  if (std::holds_alternative<node::Formed>(event.body)) world_.create_markers(*this);
  // A substitute or a new member that loses its volume before it has joined keeps its id.
  const bool keeps_id = world_.config.node.auto_replaces && member.value() >= world_.config.nodes;
  if (std::holds_alternative<node::Formed>(event.body) &&
      (keeps_id || event.view.cluster == world_.disasters.newest))
    volume.is_wiped = false;
  world_.tell_of<&WorldObserver::on_node_event>(*this, event);
}
void Machine::finish_in(storage::DiskLane lane, Duration after) {
  world_.queue.push({.at = world_.now + after,
                     .what = static_cast<std::uint32_t>(lane),
                     .generation = life,
                     .who = id.value(),
                     .kind = EventKind::kDiskDone});
}

Instant Machine::next_deadline() const {
  if (is_starting) return host->next_deadline();
  if (namesake) return namesake->next_deadline();
  const Frontend* const service = frontend();
  return std::min(node->next_deadline(), service ? service->next_deadline() : Instant::never());
}

void Machine::replace_node_by_stand_in() {
  node::NodeConfig config = real_node().config();
  config.id = member;
  config.cluster_size = 0;  // as for a node that joins, which may have any id
  node = std::make_unique<node::Node>(
      config, node::Environment{clock, *this, disk, stand_in_clients_, *this,
                                random_of(world_.config, *this)});
}

Frontend* Machine::frontend() const {
  return world_.members[member.value()].frontend;
}

// --- Lives ---

void WorldImpl::preset_disks() {
  const Random random(config.seed);
  storage::Identity identity;
  identity.format = identity.founding_version = std::min(config.stored_format, config.version);
  identity.cluster = ClusterId(random.draw(kClusterIdentity, 0) | 1);
  for (std::uint32_t id = 0; id < config.nodes; ++id) {
    identity.founders.emplace_back(random.draw({Purpose::kIdentity, id}, 0) | 1);
  }
  for (const auto& each : machines) {
    if (each->id.value() >= config.nodes) break;  // a spare starts with an empty disk
    identity.node = each->member;
    identity.incarnation = identity.founders[each->id.value()];
    const auto preset = config.presets.find(each->member);
    const storage::WalOptions wal = storage::DiskPlan(each->disk.measure()).fitted(config.node.wal);
    each->disk.preset(preset == config.presets.end()
                          ? storage::Wal::format(identity, wal)
                          : storage::Wal::format(identity, wal, preset->second.hard_state,
                                                 entries_of(preset->second)));
    each->disk.preset(storage::write_identity(identity));
    if (!config.named) continue;
    const auto digest = identity_of({each->member, config.nodes}).initial_cluster.digest();
    each->disk.preset(
        storage::replace_file(node::kFoundingFile, as_bytes(node::founding_line(digest))));
  }
}

void WorldImpl::crash(Machine& machine, CrashLoss loss, ProcessFault::Kind kind) {
  const ActingNode acting(machine.member);
  tell(ProcessFault{kind, machine.member});
  crash_frontend(machine);
  for (const std::uint64_t ticket : machine.disk.crash(loss)) {
    observers_of_node(machine).tell<&WorldObserver::on_log_durable>(now, machine.member, ticket);
  }
  note_misdeeds(machine);
  note_roles_changed();
  machine.host.reset();
  machine.is_starting = false;
  // Observers keep pointers to a node until on_crash, and hear of the lost frames before that call.
  const std::unique_ptr<node::Node> ended_node = std::move(machine.node);
  const std::unique_ptr<node::Node> ended_namesake = std::move(machine.namesake);
  machine.is_silenced = false;
  ++machine.life;  // events for the old life are ignored
  machine.is_paused = false;
  machine.has_stopped = false;
  lose_inbox(machine);
  drop_backlog(machine);
  ++members_version;
  if (direct_clients != nullptr) direct_clients->on_disconnect(machine.member);
  observers.tell<&WorldObserver::on_crash>(now, machine.member);
  if (machine.disk.is_unlinked()) wipe_disk(machine);
  if (machine.disk.is_covered()) uncover(machine);
}

void World::pause(NodeId node) {
  Machine& machine = WorldImpl::machine_of(node);
  if (!is_up(node) || machine.is_paused) return;
  note_roles_changed();
  machine.is_paused = true;
  tell(ProcessFault{ProcessFault::Kind::kPaused, machine.member});
  observers.tell<&WorldObserver::on_pause>(now(), machine.member);
}

void World::resume(NodeId node) {
  Machine& machine = WorldImpl::machine_of(node);
  if (!is_paused(node)) return;
  note_roles_changed();
  machine.is_paused = false;
  tell(ProcessFault{ProcessFault::Kind::kResumed, machine.member});
  machine.inbox_traffic = 0;
  for (Machine::Input& input : std::exchange(machine.inbox, {})) feed(machine, std::move(input));
  if (machine.frontend() != nullptr) machine.frontend()->on_resume();
  if (!machine.has_stopped) take_turn(machine);
}

bool WorldImpl::put_in_inbox(Machine& machine, Machine::Input input) {
  if (machine.inbox_traffic >= kInboxTraffic) return false;
  ++machine.inbox_traffic;
  machine.inbox.push_back(std::move(input));
  return true;
}

void WorldImpl::lose_inbox(Machine& machine) {
  machine.inbox_traffic = 0;
  for (const Machine::Input& input : std::exchange(machine.inbox, {})) {
    const auto* frame = std::get_if<SentFrame>(&input);
    if (frame != nullptr) lose(FrameStep::Kind::kNotRunning, *frame);
  }
}

// Gives the node one input, without a turn.
void WorldImpl::feed(Machine& machine, Machine::Input input) {
  const ActingNode acting(machine.member);
  if (machine.has_stopped) return;
  if (auto* frame = std::get_if<SentFrame>(&input)) {
    hand_frame(machine, *frame);
  } else if (auto* done = std::get_if<storage::DiskDone>(&input)) {
    hand_completion(machine, std::move(*done));
  } else {
    std::get<Machine::Request>(input)();
  }
}

// --- Turns ---

void WorldImpl::after_input(Machine& machine) {
  machine.turn_delay_max == Duration() ? take_turn(machine) : plan_turn(machine);
}

void WorldImpl::plan_turn(Machine& machine) {
  if (std::exchange(machine.is_turn_due, true)) return;
  const Instant at = now + machine.turn_delays.between(Duration(), machine.turn_delay_max);
  if (at < machine.cpu.free_at()) ++counts.late_turns;
  queue.push({.at = std::max(at, machine.cpu.free_at()),
              .generation = machine.life,
              .who = machine.id.value(),
              .kind = EventKind::kTurn});
}

void WorldImpl::note_standing(Machine& machine) {
  const Machine::Standing before = std::exchange(machine.standing, {});
  if (const raft::Raft* raft = machine.node->raft()) {
    machine.standing = {.role = node::role_of(*raft),
                        .term = raft->term(),
                        .commit = raft->commit(),
                        .last = raft->log().last_index(),
                        .durable = raft->durable(),
                        .configuration = raft->configurations().latest_index()};
  }
  if (machine.standing.role != before.role || machine.standing.term != before.term) {
    note_roles_changed();
  }
}

void WorldImpl::take_turn(Machine& machine) {
  const ActingNode acting(machine.member);
  if (now < machine.cpu.free_at()) return plan_turn(machine);
  machine.node->run_turn();
  if (machine.is_starting) return go_on_starting(machine);
  node::Node& node = machine.real_node();
  if (machine.namesake) {
    node.run_turn();
    verify_namesake(node);
  }
  note_standing(machine);
  const Machine::Standing& standing = machine.standing;
  stir(standing.term.value() << 32 ^ standing.commit.value());
  stir(standing.last.value() << 32 ^ standing.durable.value());
  note_members(machine);
  if (node.stopped()) {
    note_misdeeds(machine);  // a node that has just formed its cluster reads its log in a turn
    if (!machine.has_stopped) note_stop(machine, node.stop_reason());
    return;
  }
  if (!machine.is_silenced) tell_of<&WorldObserver::on_turn_end>(machine, node, machine.disk);
  if (machine.cpu.is_limited()) charge_turn(machine);
  if (machine.frontend() != nullptr && !machine.is_silenced && !machine.namesake)
    machine.frontend()->after_turn();
  if (machine.node && !has_process_stopped_node(machine)) arm_timer(machine);
}

// One timer per node. If a deadline moves to a later time, the old timer fires first and is set
// again. So heartbeats do not fill the queue.
void WorldImpl::arm_timer(Machine& machine) {
  const Instant local = machine.next_deadline();
  const Instant at = std::max(now, machine.clock.world_at(local));
  if (at >= machine.timer_at) return;
  machine.timer_at = at;
  queue.push(
      {.at = at, .generation = machine.life, .who = machine.id.value(), .kind = EventKind::kTimer});
}

void WorldImpl::on_timer(const Event& event) {
  Machine& machine = *machines[event.who];
  if (machine.life != event.generation || machine.timer_at != event.at || machine.has_stopped)
    return;
  ++counts.timers;
  machine.timer_at = Instant::never();
  if (machine.is_paused) return;
  if (machine.next_deadline() > machine.clock.now()) return arm_timer(machine);
  take_turn(machine);
}

void WorldImpl::on_turn(const Event& event) {
  Machine& machine = *machines[event.who];
  if (machine.life != event.generation) return;
  ++counts.turns;
  machine.is_turn_due = false;
  if (!machine.is_paused && !machine.has_stopped) take_turn(machine);
}

// If true, the batch stays interrupted until the crash that follows.
bool WorldImpl::stops_at_disk(Machine& machine, storage::DiskLane lane) {
  if (disk_watcher == nullptr) return false;
  const std::vector<storage::DiskOp>& ops = machine.disk.under_way(lane).ops;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const DiskStop stop = disk_watcher->on_disk_op(machine.member, lane, ops[i]);
    if (stop == DiskStop::kNone) continue;
    marks.hit("death at a disk's operation");
    machine.disk.stop_at(lane, stop == DiskStop::kAfter ? i + 1 : i);
    return true;
  }
  return false;
}

void WorldImpl::on_disk_done(const Event& event) {
  Machine& machine = *machines[event.who];
  if (machine.life != event.generation) return;
  if (!machine.disk.has_batch(static_cast<storage::DiskLane>(event.what))) return;  // stopped
  if (machine.disk.has_to_wait(static_cast<storage::DiskLane>(event.what))) return;
  if (stops_at_disk(machine, static_cast<storage::DiskLane>(event.what))) return;
  ++counts.completions;
  storage::DiskDone done = machine.disk.finish(static_cast<storage::DiskLane>(event.what));
  note_misdeeds(machine);
  const std::uint64_t ticket = done.batch.ticket;
  for (const storage::DiskOp& op : done.batch.ops) {
    const auto* const read = std::get_if<storage::ReadFile>(&op);
    if (read != nullptr && ticket < node::kSnapshotTickets) marks.hit("entries read from the disk");
    if (read != nullptr && ticket >= node::kIntakeTickets && read->offset == 0)
      marks.hit("store reloaded from a snapshot");
  }
  // A start has tickets of its own.
  if (done.status.ok() && done.batch.lane == storage::DiskLane::kLog && !machine.is_starting) {
    if (machine.volume.damage == Volume::Damage::kFound)
      machine.volume.damage = Volume::Damage::kNone;
    observers_of_node(machine).tell<&WorldObserver::on_log_durable>(now, machine.member, ticket);
  }
  if (machine.has_stopped) return;
  if (machine.is_paused) {
    machine.inbox.emplace_back(std::move(done));
    return;
  }
  hand_completion(machine, std::move(done));
  after_input(machine);
}

void WorldImpl::hand_completion(Machine& machine, storage::DiskDone done) {
  const ActingNode acting(machine.member);
  if (machine.is_starting) return machine.host->process().on_disk_done(done.status);
  machine.cpu.count_input();
  machine.real_node().on_disk_done(std::move(done));
}

// --- What the world knows of the cluster ---

void WorldImpl::count_verdict(Index index, kv::Verdict verdict) {
  // Every node applies each entry, and again after a restart. Count only the first time.
  if (index <= counted_verdicts) return;
  counted_verdicts = index;
  if (verdict == kv::Verdict::kRepeated) ++counts.repeated;
  if (kv::is_refusal(verdict)) ++counts.refused;
}

// After a rollback, or a second restore of one backup, the cluster commits the same indexes again.
// So each leader's first commit then counts, however far an earlier history has got.
bool WorldImpl::has_new_history(const Machine& seen) {
  if ((disasters.count == 0 && !disasters.has_rolled_back) || leading_machine() != &seen)
    return false;
  const raft::Raft& raft = *seen.node->raft();
  if (raft.log().term_at(raft.commit()) != raft.term()) return false;
  const std::tuple leadership(seen.id, seen.life, raft.term());
  return std::exchange(disasters.leadership, leadership) != leadership;
}

// Updates the committed members if this node knows of newer ones.
void WorldImpl::note_members(const Machine& seen) {
  const Machine::Standing& standing = seen.standing;
  if (disasters.forcing) note_forced_cluster(seen);
  if (has_new_history(seen)) members_known_to = Index();
  if (standing.commit <= members_known_to || !is_in_newest_cluster(seen)) return;
  const Index known = std::exchange(members_known_to, standing.commit);
  // A configuration is no longer in force once another entry is committed in its place.
  for (const auto& each : machines) {
    const Index own = each->standing.configuration;
    if (known < own && own <= members_known_to) ++members_version;
  }
  if (standing.configuration == Index()) return;
  const raft::Configuration& committed = seen.node->raft()->configurations().at(standing.commit);
  if (committed == members_now) return;
  members_now = members_committed.emplace_back(committed);
  ++members_version;
}

// Cached, because callers ask after every event and the leader seldom changes.
Machine* WorldImpl::leading_machine() const {
  if (leader_now) return *leader_now;
  Machine* leader = nullptr;
  for (const auto& each : machines) {
    if (each->node == nullptr || each->is_paused || each->has_stopped) continue;
    if (each->standing.role != node::Role::kLeader || !is_in_newest_cluster(*each)) continue;
    if (leader == nullptr || each->standing.term > leader->standing.term) leader = each.get();
  }
  return leader_now.emplace(leader);
}

}  // namespace vesper::sim
