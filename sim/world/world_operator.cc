// The part of World that plays each machine's supervisor and operator. The operator writes the
// machine's command once, and then does only what a node or `vesperctl doctor` would advise. A node
// that has exited for any other reason stays down until a step restarts it.
#include "core/raft/raft.h"
#include "core/storage/notes.h"
#include "sim/world/acting_node.h"
#include "sim/world/named.h"
#include "sim/world/world.h"

namespace vesper::sim {

namespace {

constexpr Duration kVisitPause = Duration::milliseconds(300);
constexpr Duration kInitPause = Duration::milliseconds(200);
// After so many requests, `vesperctl init` gives up, and the operator tries the next node.
constexpr std::uint32_t kRequestsOfInit = 15;

bool has_marker(const Machine& machine) {
  return machine.volume.has_covering_marker || machine.disk.has_file(storage::kCoveredMarker);
}

}  // namespace

// --- Commands ---

raft::Urls WorldImpl::urls_of(MachineId id) const {
  const NodeId first = first_id_of(id);
  if (config.named && id.value() < config.nodes) return founder_urls(first);
  const raft::Member* const listed = members_now.find(first);
  if (config.named && listed != nullptr && machine_at(*listed).id == id) return listed->peer_urls();
  return machine(id).command ? machine(id).command->peer_urls : raft::Urls{name_of(first)};
}

raft::Urls WorldImpl::urls_of(const raft::Member& listed) const {
  return listed.id.value() < members.size() ? urls_of(machine_at(listed).id) : listed.peer_urls();
}

raft::Urls WorldImpl::members_beside(const Machine& machine) const {
  raft::Urls others;
  for (const raft::Member& each : members_now.members()) {
    if (!is_at(each, machine)) others.push_back(name_of(first_id_at(each)));
  }
  return others.empty() ? raft::Urls{name_of(NodeId(0))} : others;
}

// `etcdctl member add` prints the current members as the initial cluster.
node::InitialCluster WorldImpl::printed_cluster(const Machine& machine) const {
  const node::MemberIdentity own =
      identity_of({first_id_of(machine.id), config.nodes, 0, urls_of(machine.id)});
  std::vector<node::InitialMember> listed;
  for (const raft::Member& each : members_now.members())
    listed.push_back({is_at(each, machine) ? own.profile.name : name_of(each.id), urls_of(each)});
  const auto printed = node::InitialCluster::make(listed, "token");
  return printed.ok() ? printed.value() : own.initial_cluster;
}

Command WorldImpl::first_command(const Machine& machine) const {
  Command command{.machine = machine.id,
                  .id = first_id_of(machine.id),
                  .peer_urls = urls_of(machine.id),
                  .auto_replaces = config.node.auto_replaces};
  if (machine.id.value() < config.nodes) {
    command.has_local_line = config.own_lines_differ && !config.named;
  } else if (!config.named) {
    command.join = members_beside(machine);
  } else {
    // A spare that takes over a founder's URLs may reuse that founder's command. But that command
    // lists only founders as peers, so one of them must still be a member.
    const bool has_founders_urls =
        identity_of({command.id, config.nodes, 0, command.peer_urls}).state ==
        node::ClusterState::kNew;
    if (!has_founders_urls || members_now.members().front().id.value() >= config.nodes)
      command.printed = printed_cluster(machine);
  }
  return command;
}

// Requires: the process is up, and has exited or has no data.
Command WorldImpl::corrected_command(const Machine& machine) const {
  Command command = machine.command.value();
  const bool is_empty = !has_data(machine.disk);
  const auto& all = members_now.members();
  const auto here =
      std::ranges::find_if(all, [&](const auto& each) { return is_at(each, machine); });
  if (is_empty && !machine.absent) command.forces_new_cluster = false;
  // A restored cluster may have given the command's id to another machine.
  const raft::Member* const named = members_now.find(command.id);
  if (is_empty && (named == nullptr || (!command.join.empty() && !is_at(*named, machine)))) {
    // The node finds its address only through the member with the id in its command.
    command.has_local_line = false;
    if (!command.join.empty() && here != all.end()) command.id = here->id;
  }
  if (!command.join.empty() && !is_empty && members_now.find(machine.volume.member) != nullptr)
    command.id = machine.volume.member;
  if (!command.join.empty() && is_empty &&
      !node::share_a_url(command.join, members_beside(machine)))
    command.join = members_beside(machine);
  const bool awaits_node = is_empty && here != all.end() && !here->has_joined();
  if (config.named && machine.id.value() >= config.nodes && awaits_node &&
      (machine.has_exited() || machine.namesake)) {
    command.peer_urls = urls_of(machine.id);
    command.printed = printed_cluster(machine);
  }
  return command;
}

// --- Advice ---

bool WorldImpl::is_recorded(const Machine& machine, const Volume& volume) const {
  const raft::Member* const member = members_now.find(volume.member);
  if (member == nullptr || !is_at(*member, machine) || disasters.clusters.empty()) return false;
  const bool is_known = member->incarnation != Incarnation();
  if (volume.cluster != ClusterId()) {
    return volume.cluster == disasters.newest.value_or(disasters.clusters.front()) &&
           (!is_known || member->incarnation == volume.incarnation);
  }
  const std::size_t id = member->id.value();
  const bool is_founder = !is_known && id < disasters.founders.size();
  return volume.incarnation != Incarnation() &&
         volume.incarnation == (is_founder ? disasters.founders[id] : member->incarnation);
}

bool World::has_wrong_command(NodeId node) const {
  const std::optional<Command>& given = machine_of(node).command;
  if (!given || !is_up(node)) return false;
  const Command right = corrected_command(machine_of(node));
  return right.id != given->id || right.printed != given->printed ||
         right.peer_urls != given->peer_urls ||
         right.forces_new_cluster != given->forces_new_cluster;
}

bool World::is_marked(NodeId node) const {
  return has_marker(machine_of(node));
}

bool World::has_yielded_address(NodeId node) const {
  const Machine& machine = machine_of(node);
  const auto has_its_urls = [&](const auto& other) {
    return other.get() != &machine && other->command &&
           other->command->peer_urls == urls_of(machine.id);
  };
  return machine.disk.has_file(storage::kSecondClusterFile) && disasters.newest &&
         machine.volume.cluster != disasters.newest && std::ranges::any_of(machines, has_its_urls);
}

bool World::hides_member(NodeId node) const {
  const Machine& machine = machine_of(node);
  const auto& other = machine.spare_directory;
  return (other && is_recorded(machine, other->volume)) ||
         (machine.absent && is_recorded(machine, machine.absent->own.volume));
}

WorldImpl::Repair WorldImpl::repair_for(const Machine& machine) const {
  using enum Repair;
  const bool is_empty = machine.volume.cluster == ClusterId();
  const bool has_exited = machine.has_exited();
  if (!machine.node || (!has_exited && (!is_empty || machine.is_paused))) return kNone;
  if (machine.disk.is_covered()) return has_exited ? kRestart : kNone;
  // A node that waits for its volume advises only a mount.
  if (!has_exited && awaits_mount(machine)) return kNone;
  const ErrorCode why =
      has_exited ? machine.host->process().ending().why.code : ErrorCode::kInvalid;
  const bool is_refused = why == ErrorCode::kMismatch || why == ErrorCode::kRemoved;
  if (has_exited && !is_refused && why != ErrorCode::kUnavailable) return kNone;
  if (machine.absent && has_marker(machine)) return kNone;  // the volume is still to come

  const auto& other = machine.spare_directory;
  if (!machine.absent && other && is_recorded(machine, other->volume) &&
      (is_refused || leading_machine() == nullptr))
    return kCopyBack;
  if (is_refused && machine.volume.has_covering_marker) return kDeleteMarker;
  if (corrected_command(machine) != machine.command) return kCorrectCommand;
  if (!has_exited) return kNone;
  if (machine.disk.has_file(storage::kInnerMarker) && machine.disk.files().empty())
    return kEmptyDirectory;
  if (!config.node.auto_replaces) return kNone;
  // A cluster has called the node, which has stopped to look for its id.
  if (is_empty) return why == ErrorCode::kUnavailable ? kRestart : kNone;
  const auto has_other_id = [&](const raft::Member& each) {
    return each.id != machine.volume.member && is_at(each, machine);
  };
  const Machine* const leader = leading_machine();
  const bool is_replaced = why == ErrorCode::kRemoved && leader != nullptr &&
                           leader->volume.cluster == machine.volume.cluster &&
                           members_now.find(machine.volume.member) == nullptr &&
                           std::ranges::any_of(members_now.members(), has_other_id);
  return is_replaced ? kEmptyDirectory : kNone;
}

bool World::awaits_operator() const {
  return std::ranges::any_of(WorldImpl::machines, [&](const auto& each) {
    return each->is_start_due || repair_for(*each) != Repair::kNone;
  });
}

void WorldImpl::plan_visit(Machine& machine, Duration delay) {
  after(delay, [this, &machine, life = machine.life, number = ++machine.visits] {
    if (machine.life == life && machine.visits == number) visit(machine);
  });
}

void WorldImpl::visit(Machine& machine) {
  const ActingNode acting(machine.member);
  const Repair repair = repair_for(machine);
  if (repair == Repair::kNone) {
    // What to do may depend on the cluster, whose state changes.
    const bool is_empty = machine.volume.cluster == ClusterId();
    if (is_empty || (machine.has_exited() && (has_moved_ids || machine.spare_directory)))
      plan_visit(machine, kVisitPause);
    return;
  }
  if (repair == Repair::kCorrectCommand) {
    marks.hit("command corrected");
    machine.command = corrected_command(machine);
  }
  if (repair == Repair::kDeleteMarker)
    machine.volume.has_covering_marker = machine.volume.hides_writes = false;
  if (repair != Repair::kEmptyDirectory && repair != Repair::kCopyBack)
    return restart_process(machine);
  crash(machine, CrashLoss::kKeep, ProcessFault::Kind::kExited);
  if (repair == Repair::kCopyBack) {
    copy_back(machine);
  } else if (has_data(machine.disk)) {
    marks.hit("removed member's files moved aside");
    wipe_disk(machine);
  } else {
    marks.hit("start refused for a marker");
    machine.disk.wipe();
  }
  tell(ProcessFault{ProcessFault::Kind::kRestarted, machine.member});
  start_node(machine);
}

// The operator moves the volume's files aside, and the member's files to the volume.
void WorldImpl::copy_back(Machine& machine) {
  if (has_data(machine.disk)) wipe_disk(machine);
  exchange_volume(machine, *std::exchange(machine.spare_directory, std::nullopt));
  machine.volume.is_wiped = false;
  if (machine.disk.has_file(storage::kCoveredMarker))
    machine.disk.preset({storage::RemoveFile{storage::kCoveredMarker}, storage::SyncDirectory{}});
  tell(ProcessFault{ProcessFault::Kind::kCopiedBack, machine.member});
}

// --- Empty nodes ---

void WorldImpl::note_empty_start(Machine& machine) {
  note_missing_volumes();
  if (machine.life > 1 || machine.id.value() >= config.nodes) plan_visit(machine, kVisitPause);
  if (config.awaits_init()) plan_init();
}

// The operator asks one initial member after another, for as long as no data exists anywhere.
void WorldImpl::plan_init() {
  if (std::exchange(is_init_planned, true)) return;
  after(kInitPause, [this] {
    is_init_planned = false;
    const auto has_cluster = [](const std::unique_ptr<Machine>& each) {
      return each->volume.cluster != ClusterId() ||
             (each->absent && each->absent->own.volume.cluster != ClusterId()) ||
             (each->spare_directory && each->spare_directory->volume.cluster != ClusterId());
    };
    if (std::ranges::any_of(machines, has_cluster)) return;
    plan_init();
    const std::uint64_t asked = (config.seed + inits++ / kRequestsOfInit) % config.nodes;
    run_init(machines[asked]->member);
  });
}

void WorldImpl::run_init(NodeId node) {
  Machine* const asked = process_of(node);
  if (asked == nullptr || !asked->runs() || asked->is_paused || asked->namesake) return;
  hand_operator_request(node, node::Bootstrap(), [this](const node::Answer& answer) {
    marks.hit(node::is_any_of<node::Bootstrapping>(answer) ? Mark("bootstrap requested")
                                                           : Mark("bootstrap refused"));
  });
  after_input(*asked);
}

}  // namespace vesper::sim
