// The lives of nodes: how they start, take turns, pause, stop and crash.
#include <fmt/format.h>

#include <utility>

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

ClusterVersion highest_of_old_node(const WorldConfig& config) {
  const auto ahead = static_cast<std::uint32_t>(config.old_nodes_ahead);
  return std::min(ClusterVersion(config.version.value() + ahead), kNewestVersion);
}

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

// Each life has its own seed: a node that restarts must not repeat its earlier random values.
Random random_of(const WorldConfig& config, const Member& member) {
  return Random(Random(config.seed).draw({Purpose::kScenario, member.id.value(), 1}, member.life));
}

}  // namespace

Member::Member(WorldImpl& world, NodeId member_id)
    : id(member_id),
      clock(world.now, own_or(world.config.clocks, id, ClockSpec())),
      disk({.node = id,
            .random = Random(world.config.seed),
            .config = own_or(world.config.disks, id, world.config.disk)},
           *this),
      cpu(own_or(world.config.cpus, id, world.config.cpu)),
      turn_delays(Random(world.config.seed), {Purpose::kTurnDelay, id.value()}),
      turn_delay_max(world.config.turn_delay_max),
      world_(world) {}

// --- Calls of a node, forwarded to the world ---

void Member::send(NodeId to, ByteView frame) {
  // A real client may add a member that has no machine.
  if (is_silenced || to.value() >= world_.members.size()) return;
  cpu.count_bytes(frame.size());
  world_.send_frame(id, to, frame);
}
void Member::answer(RequestId request, const node::Answer& answer) {
  if (is_silenced) return;
  world_.observers.tell<&WorldObserver::on_request_answered>(world_.now, id, request, answer);
  world_.answer(*this, request, answer);
}
void Member::on_ready(const node::NodeView& seen, const raft::Ready& ready) {
  world_.observers.tell<&WorldObserver::on_ready>(world_.now, seen, ready);
}
void Member::on_send(const node::NodeView& seen, const raft::Message& message) {
  if (is_silenced) return;
  world_.observers.tell<&WorldObserver::on_send>(world_.now, seen, message);
}
void Member::on_log_submitted(const node::NodeView& seen, std::uint64_t ticket, WriteId last) {
  if (is_silenced) return;
  world_.observers.tell<&WorldObserver::on_log_submitted>(world_.now, seen, ticket, last);
}
void Member::on_restored(const node::NodeView& seen, LogPosition last, std::uint64_t state_hash) {
  world_.observers.tell<&WorldObserver::on_restored>(world_.now, seen, last, state_hash);
}

void Member::on_applied(const node::NodeView& seen, const raft::Entry& entry,
                        const node::Applied& applied) {
  world_.stir(applied.state_hash.value_or(0) ^ entry.index().value());
  world_.count_verdict(entry.index(), applied.verdict);
  world_.observers.tell<&WorldObserver::on_applied>(world_.now, seen, entry, applied);
}
void Member::on_configuration(const node::NodeView& seen, Index index,
                              const raft::Configuration& configuration) {
  ++world_.members_version;
  world_.observers.tell<&WorldObserver::on_configuration>(world_.now, seen, index, configuration);
}
void Member::on_event(const node::NodeEvent& event) {
  if (std::holds_alternative<node::InDoubt>(event.body)) ++world_.counts.doubts;
  if (std::holds_alternative<node::DoubtOver>(event.body)) ++world_.counts.repairs;
  // A substitute or a new member that loses its volume before it has joined keeps its id.
  if (std::holds_alternative<node::Formed>(event.body) && world_.config.node.auto_replaces &&
      id.value() >= world_.config.nodes)
    is_wiped = false;
  world_.observers.tell<&WorldObserver::on_node_event>(world_.now, event);
}
void Member::finish_in(storage::DiskLane lane, Duration after) {
  world_.queue.push({.at = world_.now + after,
                     .what = static_cast<std::uint32_t>(lane),
                     .generation = life,
                     .who = id.value(),
                     .kind = EventKind::kDiskDone});
}

Instant Member::next_deadline() const {
  if (starter) return starter->next_deadline();
  return std::min(node->next_deadline(), frontend ? frontend->next_deadline() : Instant::never());
}

// --- Lives ---

void WorldImpl::preset_disks() {
  const Random random(config.seed);
  storage::Identity identity;
  identity.format = identity.founding_version = config.version;
  identity.cluster = ClusterId(random.draw(kClusterIdentity, 0) | 1);
  for (std::uint32_t id = 0; id < config.nodes; ++id) {
    identity.founders.emplace_back(random.draw({Purpose::kIdentity, id}, 0) | 1);
  }
  for (const auto& each : members) {
    if (each->id.value() >= config.nodes) break;  // a spare starts with an empty disk
    identity.node = each->id;
    identity.incarnation = identity.founders[each->id.value()];
    const auto preset = config.presets.find(each->id);
    each->disk.preset(preset == config.presets.end()
                          ? storage::Wal::format(identity, config.node.wal)
                          : storage::Wal::format(identity, config.node.wal,
                                                 preset->second.hard_state,
                                                 entries_of(preset->second)));
    each->disk.preset(storage::write_identity(identity));
    if (!config.named) continue;
    const auto digest = identity_of({each->id, config.nodes}).initial_cluster.digest();
    each->disk.preset(
        storage::replace_file(node::kFoundingFile, as_bytes(node::founding_line(digest))));
  }
}

void WorldImpl::start_node(Member& member) {
  note_roles_changed();
  ++member.life;
  member.is_turn_due = false;
  member.timer_at = Instant::never();

  node::AddressList list;
  for (const auto& each : members) list[each->id] = {name_of(each->id)};
  // An empty node asks a member for the addresses.
  for (const raft::Member& each : members_now.members()) {
    if (!each.address.empty()) list[each.id] = {each.address};
  }
  member.roster = node::Roster(std::move(list));

  node::NodeConfig node_config = config.node;
  node_config.id = member.id;
  node_config.form = config.node.form && member.id == NodeId(0) && member.life == 1;
  if (config.node.store.memory_limit != 0)
    node_config.store.memory_limit +=
        config.memory_step * member.id.value() + config.extra_memory(member.life);
  if (member.id.value() < config.nodes) {
    node_config.cluster_size = config.nodes;
    if (member.id.value() < config.old_nodes && now < config.upgrade_at)
      node_config.highest_version = highest_of_old_node(config);
    // A run begins when the founders have listened for an older cluster, and heard none.
    if (member.life == 1) node_config.listen_intervals = 0;
  }
  make_node(member, node_config);
  note_standing(member);
  observers.tell<&WorldObserver::on_start>(now, member.id, member.life);
  member.starter = std::make_unique<Starter>(*this, member, node_config, random_of(config, member));
  go_on_starting(member);
}

void WorldImpl::make_node(Member& member, const node::NodeConfig& node_config) {
  member.node = std::make_unique<node::Node>(
      node_config, node::Environment{member.clock, member, member.disk, member, member,
                                     random_of(config, member)});
}

void WorldImpl::go_on_starting(Member& member) {
  const ActingNode acting(member.id);
  const std::optional<Result<node::NodeConfig>> started = member.starter->run_turn();
  note_misdeeds(member);
  if (!started) return arm_timer(member);
  if (const auto& place = member.starter->other_place()) restart_bootstrap(member, place);
  member.starter.reset();
  if (!started->ok()) return note_stop(member, started->error());
  make_node(member, started->value());
  ++members_version;
  const Status opened = member.node->open();
  note_misdeeds(member);
  note_standing(member);
  note_roles_changed();  // a call during open may have cached the old standing
  if (!opened.ok()) return note_stop(member, opened.error());
  if (member.damage != Member::Damage::kNone) {
    const bool is_found = member.node->view().doubt.has_value();
    member.damage = is_found ? Member::Damage::kFound : Member::Damage::kNone;
  }
  if (member.is_off_volume()) {
    observers.tell<&WorldObserver::on_opened_off_volume>(now, *member.node);
  } else {
    observers.tell<&WorldObserver::on_opened>(now, *member.node);
  }
  if (member.frontend != nullptr) member.frontend->on_start();
  // Replaying the log is an event of its own, so a scenario also sees the state that was loaded.
  const raft::Raft* const raft = member.node->raft();
  if (raft == nullptr || !raft->has_more_committed()) return take_turn(member);
  note_members(member);
  // An input may come before that event, so for checkers the loading counts as the first turn.
  if (!member.is_off_volume())
    observers.tell<&WorldObserver::on_turn_end>(now, *member.node, member.disk);
  arm_timer(member);
}

void WorldImpl::note_stop(Member& member, const Error& reason) {
  note_roles_changed();
  member.has_stopped = true;
  const bool is_called = member.node->config().auto_replaces && member.node->was_called();
  if (is_called || (member.disk.is_covered() && !member.node->is_stranded()))
    restart_bootstrap(member, std::nullopt);
  stir(static_cast<std::uint64_t>(reason.code));
  if (member.frontend != nullptr && !member.is_silenced) member.frontend->on_stop();
  if (direct_clients != nullptr) direct_clients->on_disconnect(member.id);
  observers.tell<&WorldObserver::on_stopped>(now, member.id, reason);
}

void WorldImpl::crash(Member& member, CrashLoss loss, ProcessFault::Kind kind) {
  const ActingNode acting(member.id);
  tell(ProcessFault{kind, member.id});
  crash_frontend(member);
  for (const std::uint64_t ticket : member.disk.crash(loss)) {
    observers.tell<&WorldObserver::on_log_durable>(now, member.id, ticket);
  }
  note_misdeeds(member);
  note_roles_changed();
  member.starter.reset();
  member.node.reset();
  member.is_silenced = false;
  ++member.life;  // events for the old life are ignored
  member.is_paused = false;
  member.has_stopped = false;
  lose_inbox(member);
  drop_backlog(member);
  ++members_version;
  if (direct_clients != nullptr) direct_clients->on_disconnect(member.id);
  observers.tell<&WorldObserver::on_crash>(now, member.id);
  if (member.disk.is_unlinked()) wipe_disk(member);
  if (member.disk.is_covered()) uncover(member);
}

void WorldImpl::wipe_disk(Member& member) {
  member.disk.wipe();
  member.is_wiped = true;
  member.detached_volume.reset();
  if (this->member(member.origin).beside_volume == member.id)
    this->member(member.origin).beside_volume.reset();
  tell(ProcessFault{ProcessFault::Kind::kWiped, member.id});
  observers.tell<&WorldObserver::on_wipe>(now, member.id);
}

void World::pause(NodeId node) {
  Member& member = WorldImpl::member(node);
  if (member.node == nullptr || member.is_paused) return;
  note_roles_changed();
  member.is_paused = true;
  tell(ProcessFault{ProcessFault::Kind::kPaused, member.id});
  observers.tell<&WorldObserver::on_pause>(now(), member.id);
}

void World::resume(NodeId node) {
  Member& member = WorldImpl::member(node);
  if (member.node == nullptr || !member.is_paused) return;
  note_roles_changed();
  member.is_paused = false;
  tell(ProcessFault{ProcessFault::Kind::kResumed, member.id});
  member.inbox_traffic = 0;
  for (Member::Input& input : std::exchange(member.inbox, {})) feed(member, std::move(input));
  if (member.frontend != nullptr) member.frontend->on_resume();
  if (!member.has_stopped) take_turn(member);
}

bool WorldImpl::put_in_inbox(Member& member, Member::Input input) {
  if (member.inbox_traffic >= kInboxTraffic) return false;
  ++member.inbox_traffic;
  member.inbox.push_back(std::move(input));
  return true;
}

void WorldImpl::lose_inbox(Member& member) {
  member.inbox_traffic = 0;
  for (const Member::Input& input : std::exchange(member.inbox, {})) {
    const auto* frame = std::get_if<Member::Frame>(&input);
    if (frame != nullptr) lose(FrameStep::Kind::kNotRunning, member.id, *frame);
  }
}

// Gives the node one input, without a turn.
void WorldImpl::feed(Member& member, Member::Input input) {
  const ActingNode acting(member.id);
  if (member.has_stopped) return;
  if (auto* frame = std::get_if<Member::Frame>(&input)) {
    hand_frame(member, *frame);
  } else if (auto* done = std::get_if<storage::DiskDone>(&input)) {
    hand_completion(member, std::move(*done));
  } else {
    std::get<Member::Request>(input)();
  }
}

// --- Turns ---

void WorldImpl::after_input(Member& member) {
  member.turn_delay_max == Duration() ? take_turn(member) : plan_turn(member);
}

void WorldImpl::plan_turn(Member& member) {
  if (std::exchange(member.is_turn_due, true)) return;
  const Instant at = now + member.turn_delays.between(Duration(), member.turn_delay_max);
  if (at < member.cpu.free_at()) ++counts.late_turns;
  queue.push({.at = std::max(at, member.cpu.free_at()),
              .generation = member.life,
              .who = member.id.value(),
              .kind = EventKind::kTurn});
}

void WorldImpl::note_standing(Member& member) {
  const Member::Standing before = std::exchange(member.standing, {});
  if (const raft::Raft* raft = member.node->raft()) {
    member.standing = {.role = node::role_of(*raft),
                       .term = raft->term(),
                       .commit = raft->commit(),
                       .last = raft->log().last_index(),
                       .durable = raft->durable(),
                       .configuration = raft->configurations().latest_index()};
  }
  if (member.standing.role != before.role || member.standing.term != before.term) {
    note_roles_changed();
  }
}

void WorldImpl::take_turn(Member& member) {
  const ActingNode acting(member.id);
  if (now < member.cpu.free_at()) return plan_turn(member);
  member.node->run_turn();
  if (member.starter) return go_on_starting(member);
  note_standing(member);
  const Member::Standing& standing = member.standing;
  stir(standing.term.value() << 32 ^ standing.commit.value());
  stir(standing.last.value() << 32 ^ standing.durable.value());
  note_members(member);
  if (member.node->stopped()) {
    note_misdeeds(member);  // a node that has just formed its cluster reads its log in a turn
    if (!member.has_stopped) note_stop(member, member.node->stop_reason());
    return;
  }
  if (!member.is_silenced && !member.is_off_volume())
    observers.tell<&WorldObserver::on_turn_end>(now, *member.node, member.disk);
  if (member.cpu.is_limited()) charge_turn(member);
  if (member.frontend != nullptr && !member.is_silenced) member.frontend->after_turn();
  arm_timer(member);
}

// One timer per node. If a deadline moves to a later time, the old timer fires first and is set
// again. So heartbeats do not fill the queue.
void WorldImpl::arm_timer(Member& member) {
  const Instant local = member.next_deadline();
  const Instant at = std::max(now, member.clock.world_at(local));
  if (at >= member.timer_at) return;
  member.timer_at = at;
  queue.push(
      {.at = at, .generation = member.life, .who = member.id.value(), .kind = EventKind::kTimer});
}

void WorldImpl::on_timer(const Event& event) {
  Member& member = *members[event.who];
  if (member.life != event.generation || member.timer_at != event.at || member.has_stopped) return;
  ++counts.timers;
  member.timer_at = Instant::never();
  if (member.is_paused) return;
  if (member.next_deadline() > member.clock.now()) return arm_timer(member);
  take_turn(member);
}

void WorldImpl::on_turn(const Event& event) {
  Member& member = *members[event.who];
  if (member.life != event.generation) return;
  ++counts.turns;
  member.is_turn_due = false;
  if (!member.is_paused && !member.has_stopped) take_turn(member);
}

// If true, the batch stays interrupted until the crash that follows.
bool WorldImpl::stops_at_disk(Member& member, storage::DiskLane lane) {
  if (disk_watcher == nullptr) return false;
  const std::vector<storage::DiskOp>& ops = member.disk.under_way(lane).ops;
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const DiskStop stop = disk_watcher->on_disk_op(member.id, lane, ops[i]);
    if (stop == DiskStop::kNone) continue;
    marks.hit("death at a disk's operation");
    member.disk.stop_at(lane, stop == DiskStop::kAfter ? i + 1 : i);
    return true;
  }
  return false;
}

void WorldImpl::on_disk_done(const Event& event) {
  Member& member = *members[event.who];
  if (member.life != event.generation) return;
  if (member.disk.has_to_wait(static_cast<storage::DiskLane>(event.what))) return;
  if (stops_at_disk(member, static_cast<storage::DiskLane>(event.what))) return;
  ++counts.completions;
  storage::DiskDone done = member.disk.finish(static_cast<storage::DiskLane>(event.what));
  note_misdeeds(member);
  const std::uint64_t ticket = done.batch.ticket;
  for (const storage::DiskOp& op : done.batch.ops) {
    const auto* const read = std::get_if<storage::ReadFile>(&op);
    if (read != nullptr && ticket < node::kSnapshotTickets) marks.hit("entries read from the disk");
    if (read != nullptr && ticket >= node::kIntakeTickets && read->offset == 0)
      marks.hit("store reloaded from a snapshot");
  }
  // The bootstrap has tickets of its own.
  if (done.status.ok() && done.batch.lane == storage::DiskLane::kLog && !member.starter) {
    if (member.damage == Member::Damage::kFound) member.damage = Member::Damage::kNone;
    observers.tell<&WorldObserver::on_log_durable>(now, member.id, ticket);
  }
  if (member.has_stopped) return;
  if (member.is_paused) {
    member.inbox.emplace_back(std::move(done));
    return;
  }
  hand_completion(member, std::move(done));
  after_input(member);
}

void WorldImpl::hand_completion(Member& member, storage::DiskDone done) {
  const ActingNode acting(member.id);
  if (member.starter) return member.starter->on_disk_done(done.status);
  member.cpu.count_input();
  member.node->on_disk_done(std::move(done));
}

// --- What the world knows of the cluster ---

void WorldImpl::count_verdict(Index index, kv::Verdict verdict) {
  // Every node applies each entry, and again after a restart. Count only the first time.
  if (index <= counted_verdicts) return;
  counted_verdicts = index;
  if (verdict == kv::Verdict::kRepeated) ++counts.repeated;
  if (kv::is_refusal(verdict)) ++counts.refused;
}

// Updates the committed members if this node knows of newer ones.
void WorldImpl::note_members(const Member& seen) {
  const Member::Standing& standing = seen.standing;
  if (disasters.forcing) note_forced_cluster(seen);
  if (standing.commit <= members_known_to || !is_in_newest_cluster(seen)) return;
  const Index known = std::exchange(members_known_to, standing.commit);
  // A configuration is no longer in force once another entry is committed in its place.
  for (const auto& each : members) {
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
Member* WorldImpl::leading_member() const {
  if (leader_now) return *leader_now;
  Member* leader = nullptr;
  for (const auto& each : members) {
    if (each->node == nullptr || each->is_paused || each->has_stopped) continue;
    if (each->standing.role != node::Role::kLeader || !is_in_newest_cluster(*each)) continue;
    if (leader == nullptr || each->standing.term > leader->standing.term) leader = each.get();
  }
  return leader_now.emplace(leader);
}

}  // namespace vesper::sim
