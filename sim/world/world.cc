#include "sim/world/world.h"

#include <algorithm>
#include <utility>

#include "core/raft/raft.h"
#include "core/store/command.h"

namespace vesper::sim {

// --- The event loop ---

WorldImpl::~WorldImpl() = default;

WorldImpl::WorldImpl(WorldConfig world_config, Observers world_observers)
    : config(std::move(world_config)),
      observers(std::move(world_observers)),
      links(config),
      old_frames(config.seed),
      members_now(raft::Configuration::of_founders(std::vector<Incarnation>(config.nodes))) {
  hash = mix64(0, config.seed);
  VESPER_CHECK(config.nodes > 0 && config.all_nodes() <= limits::kNodes);
  for (std::uint32_t id = 0; id < config.all_nodes(); ++id) {
    machines.push_back(std::make_unique<Machine>(*this, MachineId(id)));
    members.push_back({.machine = MachineId(id)});
  }
}

void WorldImpl::start() {
  VESPER_CHECK(!std::exchange(is_started, true));
  observers.tell<&WorldObserver::on_world>(config);
  const bool is_old = config.stored_format < config.version;
  if (config.preformed || !config.presets.empty() || is_old) preset_disks();
  for (std::uint32_t id = 0; id < config.nodes; ++id) start_node(*machines[id]);
  if (direct_clients != nullptr) direct_clients->on_start();
}

void WorldImpl::step() {
  const Event event = queue.pop();
  VESPER_CHECK(event.at >= now);
  now = event.at;
  const std::uint64_t number = ++counts.events;
  stir(static_cast<std::uint64_t>(event.at.nanoseconds()));
  stir(static_cast<std::uint64_t>(event.kind) << 56 | static_cast<std::uint64_t>(event.who) << 32 |
       event.what);
  switch (event.kind) {
    case EventKind::kDeliver:
      on_deliver(event);
      break;
    case EventKind::kTimer:
      on_timer(event);
      break;
    case EventKind::kTurn:
      on_turn(event);
      break;
    case EventKind::kDiskDone:
      on_disk_done(event);
      break;
    case EventKind::kRequestArrive:
    case EventKind::kAnswerArrive:
    case EventKind::kGiveUp:
    case EventKind::kClientTick:
    case EventKind::kClientRetry:
      direct_clients->on_event(event);
      break;
    case EventKind::kLinkPipe:
      on_link_pipe(event);
      break;
    case EventKind::kDiskPipe:
      on_disk_pipe(event);
      break;
    case EventKind::kTask:
      tasks.take(event.generation)();
      ++tasks_run;
      break;
  }
  observers.tell<&WorldObserver::on_event_end>(now, number);
}

void WorldImpl::advance_to(Instant at) {
  VESPER_CHECK(now <= at && at <= queue.next_at());
  now = at;
}

void WorldImpl::tell(const Fault& fault) {
  ++counts.faults;
  last_fault_at = now;
  stir(static_cast<std::uint64_t>(now.nanoseconds()));
  stir(hash_of(fault));
  observers.tell<&WorldObserver::on_fault>(now, fault);
}

// --- The public interface ---

void World::run_until(Instant at) {
  while (next_at() <= at) step();
  advance_to(at);
}

void World::set_round_interval(Duration interval) {
  for (const auto& each : WorldImpl::machines) {
    if (each->node == nullptr || each->node->raft() == nullptr) continue;
    const_cast<raft::Raft*>(each->node->raft())->set_round_interval(interval);
    if (each->node->raft()->is_leader()) wake(each->member);
  }
}

void WorldImpl::after(Duration delay, std::function<void()> task) {
  const std::uint32_t slot = tasks.put(std::move(task));
  queue.push(
      {.at = now + delay, .what = ++last_task, .generation = slot, .kind = EventKind::kTask});
}

void World::partition(const std::vector<std::vector<NodeId>>& groups) {
  std::vector<std::vector<MachineId>> sides;
  for (const std::vector<NodeId>& group : groups) {
    sides.emplace_back();
    for (const NodeId node : group) {
      if (is_present(node)) sides.back().push_back(machine_id(node));
    }
  }
  const bool is_end = groups.size() == 1 && groups[0].size() == config().all_nodes();
  if (is_end) {  // also for the spare machines whose ids run elsewhere
    sides = {{}};
    for (const auto& each : machines) sides.front().push_back(each->id);
  }
  if (links.partition(sides)) tell(Partition{groups, is_end});
}

void World::heal() {
  bool is_change = links.heal();
  for (const auto& from : WorldImpl::machines) {
    for (const auto& to : WorldImpl::machines) is_change |= WorldImpl::unclog(from->id, to->id);
  }
  if (is_change) tell(NetworkFault{NetworkFault::Kind::kHealed});
  for (const auto& each : WorldImpl::machines) set_unplugged(each->member, false);
}

void World::replay(NodeId from, NodeId to, std::string_view type, std::uint64_t count) {
  VESPER_CHECK(WorldImpl::config.remembers_frames);
  const std::uint64_t before = WorldImpl::counts.replayed;
  for (std::uint64_t i = 0; i < count; ++i) {
    WorldImpl::replay(from, to, {.type = type, .since = Instant()});
  }
  if (WorldImpl::counts.replayed == before) return;
  tell(LinkFault{LinkFault::Kind::kReplayed, from, to});
}

void World::stray(NodeId from, NodeId to) {
  if (!is_up(to)) return;
  const std::uint64_t drawn = mix64(config().seed, from.value()) | 1;
  const Term term = view(to).term.next();
  const auto send = [&](ClusterId cluster, node::FrameBody body) {
    std::vector<std::byte> bytes;
    node::encode_frame({.cluster = cluster,
                        .incarnation = Incarnation(drawn),
                        .from = from,
                        .to = to,
                        .body = std::move(body),
                        .version = kNewestVersion},
                       bytes);
    SentFrame frame = frame_between(from, to, SharedBytes::copy_of(bytes), ++frames_sent);
    tell_frame(FrameStep::Kind::kSent, frame);
    deliver_in(Duration(), std::move(frame));
  };
  const auto message = [&](raft::MessageBody body) {
    return raft::Message{.from = from, .to = to, .term = term, .body = std::move(body)};
  };
  const ClusterId other(drawn);
  send({}, node::Hello{.cluster_size = config().nodes, .heard = {}});
  send(other, message(raft::VoteRequest{.last_log = {term, Index(1)}, .by_transfer = true}));
  send(other, message(raft::HeartbeatRequest{Index(0), Round(1)}));
  if (view(to).cluster != ClusterId()) {
    send(other, node::Form{std::vector<Incarnation>(config().nodes, Incarnation(drawn))});
  }
  tell(LinkFault{LinkFault::Kind::kStray, from, to});
}

void World::crash(NodeId node, std::optional<CrashLoss> loss) {
  if (Machine* const running = process_of(node))
    WorldImpl::crash(*running, loss.value_or(running->disk.config().on_crash));
}

void World::restart(NodeId node, ProcessFault::Kind kind) {
  Machine& machine = WorldImpl::machine_of(node);
  if (machine.node != nullptr || !is_present(node)) return;
  tell(ProcessFault{kind, node});
  start_node(machine);
}

void World::fire_timer(NodeId node) {
  Machine& machine = WorldImpl::machine_of(node);
  if (!is_up(node) || machine.is_paused || machine.has_stopped) return;
  tell(ProcessFault{ProcessFault::Kind::kTimerFired, node});
  const Instant before = machine.clock.now();
  // The timer with which a later, named or restarted member calls the others does not count.
  const bool may_call = node.value() >= config().nodes || config().named || machine.life > 1;
  const raft::Raft* const joined = may_call ? machine.node->raft() : nullptr;
  machine.clock.jump_to(joined != nullptr ? joined->next_deadline()
                                          : machine.real_node().next_deadline());
  observers.tell<&WorldObserver::on_clock_jumped>(now(), machine.clock.now() - before);
  take_turn(machine);
}

void World::set_disk(NodeId node, const DiskSpec& disk) {
  SimDisk& of_node = machine_of(node).disk;
  if (of_node.config() == disk) return;
  of_node.set_config(disk);
  tell(DiskFault{DiskFault::Kind::kChanged, present_id(node)});
}

void World::set_disk_room(NodeId node, std::optional<SimDisk::Room> room) {
  SimDisk& disk = machine_of(node).disk;
  if (!room && !disk.has_limit()) return;
  disk.set_room(room);
  if (!room) return tell(DiskFault{DiskFault::Kind::kHasRoom, present_id(node)});
  tell(
      DiskFilled{.node = present_id(node), .bytes = room->bytes, .is_in_place = room->is_in_place});
}

void World::release_held(const Release& release) {
  std::vector<SentFrame>& held = WorldImpl::held;
  if (held.size() < release.nth.value_or(1)) return;
  std::vector<SentFrame> released;
  if (release.nth) {
    const auto one = held.begin() + static_cast<std::ptrdiff_t>(*release.nth - 1);
    released.push_back(std::move(*one));
    held.erase(one);
  } else {
    released = std::exchange(held, {});
  }
  if (release.is_reverse) std::reverse(released.begin(), released.end());
  for (SentFrame& each : released) transmit(std::move(each), Duration());
  tell(NetworkFault{NetworkFault::Kind::kReleased});
}

bool World::alter(NodeId node, std::string_view key, std::optional<std::string_view> value) {
  if (!is_up(node) || has_stopped(node)) return false;
  const kv::StateMachine* const state = this->node(node).machine();
  if (state == nullptr || !state->is_settled()) return false;
  // Normally only the log may change the state; here a fault does.
  auto& machine = const_cast<kv::StateMachine&>(*state);
  const kv::Record* held = machine.store().get(key);
  if (value) {
    std::vector<std::byte> payload;
    kv::encode_put(as_bytes(key), as_bytes(*value), payload, {}, kv::Form::kJson, {kv::kRoot});
    const Index last(machine.store().size());  // any index will do: the put has no session
    VESPER_CHECK(machine.apply(last, SharedBytes::copy_of(payload)).ok());
  } else {
    if (held == nullptr || held->value().empty()) return false;
    const_cast<char*>(held->value().data())[held->value().size() / 2] ^= 1;
  }
  tell(ProcessFault{ProcessFault::Kind::kAltered, node});
  observers.tell<&WorldObserver::on_altered>(WorldImpl::now, node);
  return true;
}

std::vector<raft::Configuration> World::configurations_in_force() const {
  std::vector<raft::Configuration> found{members_now};
  for (const auto& machine : WorldImpl::machines) {
    if (machine->node == nullptr || machine->has_stopped) continue;
    if (machine->standing.configuration <= members_known_to ||
        !is_in_newest_cluster(machine->member))
      continue;
    found.push_back(machine->node->raft()->configuration());
  }
  return found;
}

const node::NodeView& World::view(NodeId node) const {
  VESPER_CHECK(is_up(node));
  return machine_of(node).node->view();
}

const node::Node& World::node(NodeId node) const {
  VESPER_CHECK(is_up(node));
  return *machine_of(node).node;
}

bool World::is_connected(NodeId a, NodeId b) const {
  const MachineId one = machine_id(a);
  const MachineId other = machine_id(b);
  return links.passes(one, other) && links.passes(other, one) && !links.is_clogged(one, other) &&
         !links.is_clogged(other, one) && (a == b || (!is_misplaced(a) && !is_misplaced(b)));
}

}  // namespace vesper::sim
