#include "sim/world/process_host.h"

#include <algorithm>
#include <charconv>

#include "core/raft/raft.h"
#include "core/storage/notes.h"
#include "sim/world/named.h"
#include "sim/world/world_impl.h"

namespace vesper::sim {

namespace {

constexpr Duration kQuickAnswer = Duration::milliseconds(2);
constexpr Duration kLatestAnswer = Duration::milliseconds(500);

bool is_initial_member(const WorldImpl& world, MachineId machine) {
  return machine.value() < world.config.nodes;
}

}  // namespace

// --- The command ---

ProcessHost::ProcessHost(WorldImpl& world, Machine& machine)
    : world_(world), machine_(machine), history_(machine.starts), process_(make_intent(), *this) {}

node::Intent ProcessHost::make_intent() {
  const WorldConfig& config = world_.config;
  const NodeId first = first_id_of(machine_.id);
  const bool is_spare = !is_initial_member(world_, machine_.id);
  node::Intent intent{.forces_new_cluster = std::exchange(machine_.forces_new_cluster, false),
                      .auto_replaces = config.node.auto_replaces,
                      .wal = config.node.wal,
                      .sessions = config.node.sessions,
                      .waits = config.node.raft.waits};
  history_.peer_urls = urls_of(machine_.id);
  if (config.named) {
    const node::ByName named =
        identity_of({first, config.nodes, machine_.life, history_.peer_urls});
    // A spare that takes over an initial member's URLs may reuse that member's command line. But
    // that command line lists only initial members as peers, so one of them must still be a member.
    const bool is_old = !std::exchange(history_.has_printed_command, false) &&
                        named.state == node::ClusterState::kNew &&
                        world_.members_now.members().front().id.value() < config.nodes;
    intent.who = is_spare && !is_old ? printed_command(named) : named;
  } else if (is_spare) {
    node::ByJoin join{first, {}};
    // The operator puts a substitute's id into the command once the replaced member is gone.
    bool needs_id = !has_data(machine_.disk);
    for (const raft::Member& each : world_.members_now.members()) {
      if (!world_.is_at(each, machine_)) {
        join.members.push_back(name_of(world_.first_id_at(each)));
      } else if (std::exchange(needs_id, false)) {
        join.id = each.id;
      }
    }
    if (join.members.empty()) join.members = {name_of(NodeId(0))};
    // A recovery names the node by the id of its directory, which may be a substitute's.
    if (world_.disasters.count > 0 && has_data(machine_.disk)) join.id = machine_.volume.member;
    intent.who = std::move(join);
  } else {
    node::ByLine line{first, {}};
    for (NodeId id; id.value() < config.nodes; id = id.next()) line.ip_list.push_back(name_of(id));
    if (config.own_lines_differ && !history_.has_corrected_line)
      line.ip_list[first.value()] = "http://0.0.0.0:2379";
    intent.who = std::move(line);
    if (has_dropped_flag()) intent.auto_replaces = false;
  }
  return intent;
}

// An operator may use --auto-replace for one repair only. Here, some boots with a late volume that
// holds a substitute lack the flag.
bool ProcessHost::has_dropped_flag() const {
  const auto& absent = machine_.absent;
  return absent && absent->why == VolumeAbsence::kLateMount && !has_data(machine_.disk) &&
         absent->own.volume.cluster != ClusterId() && !world_.config.own_lines_differ &&
         absent->own.volume.member != first_id_of(machine_.id) &&
         random_of(world_.config, machine_).draw({Purpose::kPeerAnswer, 1}, 0) % 2 == 0;
}

// The flags that `etcdctl member add` prints: the initial cluster lists the current members, and
// the cluster state is "existing".
node::ByName ProcessHost::printed_command(node::ByName old) const {
  std::vector<node::InitialMember> listed;
  for (const raft::Member& each : world_.members_now.members())
    listed.push_back({name_of(each.id), urls_of(each)});
  old.state = node::ClusterState::kExisting;
  if (auto cluster = node::InitialCluster::make(listed, "token"); cluster.ok())
    old.initial_cluster = std::move(cluster.value());
  return old;
}

bool ProcessHost::has_outdated_id() const {
  const node::ByJoin* const given = process_.intent().by_join();
  return given != nullptr && !has_data(machine_.disk) &&
         std::ranges::any_of(world_.members_now.members(), [&](const raft::Member& each) {
           return each.id > given->id && world_.is_at(each, machine_);
         });
}

bool ProcessHost::needs_corrected_line() const {
  const node::ByLine* const given = process_.intent().by_line();
  return given != nullptr && world_.config.own_lines_differ && !history_.has_corrected_line &&
         has_heard_ && !has_data(machine_.disk) &&
         std::as_const(world_.members_now).find(given->line) == nullptr;
}

// --- Turns ---

void ProcessHost::start(node::NodeConfig config, Random random) {
  config_ = std::move(config);
  random_ = random;
  draws_ = RandomStream(random, {Purpose::kPeerAnswer});
  has_heard_ = has_abandoned_ = false;
  answer_.reset();
  answer_at_ = Instant::never();
  caller_.reset();
  stop_.reset();
  // In some starts, the first questions to peers get no answer. This is the harder case: the node
  // may then choose a wrong id, and the cluster must refuse the node.
  unanswered_ = 0;
  if (draws_.chance_ppm(300'000))
    unanswered_ = process_.intent().by_join() != nullptr ? 1 : 2 * world_.config.nodes;
  process_.start();
}

void ProcessHost::run_turn() {
  if (replacement_answer_ && (*replacement_answer_ || machine_.clock.now() >= answer_at_)) {
    const Status answer = std::exchange(replacement_answer_, nullptr)
                              ->value_or(Error{ErrorCode::kUnavailable, "no answer"});
    answer_at_ = Instant::never();
    process_.on_replacement_answer(answer);
  }
  if (answer_ && machine_.clock.now() >= answer_at_) {
    Result<node::PeerAnswer> answer = std::move(*answer_);
    answer_.reset();
    answer_at_ = Instant::never();
    has_heard_ = has_heard_ || answer.ok();
    process_.on_answer(std::move(answer));
  }
  if (sees_real_cluster_above() && !std::exchange(has_abandoned_, true))
    world_.observers.tell<&WorldObserver::on_abandoned>(world_.now, machine_.member);
  process_.on_time();
  process_.verify();
}

// Whether the process is about to look at its path, and will find that the volume of another
// cluster covers the directory in which it has bootstrapped its own.
bool ProcessHost::sees_real_cluster_above() const {
  if (!has_begun_empty_ || process_.phase() != node::Process::Phase::kRunning ||
      !machine_.disk.is_covered() || machine_.clock.now() < process_.next_deadline())
    return false;
  const node::Node& node = machine_.real_node();
  const ClusterId above = machine_.absent->own.volume.cluster;
  return node.is_stranded() && !node.config().is_joining() && above != ClusterId() &&
         above != node.view().cluster;
}

// --- The node ---

// No fault explains these errors, so the run fails. A wrong id is safe, because the cluster must
// agree to it. But a start must not choose one if it could know better.
Status ProcessHost::check_choice(const node::Place& place) const {
  const node::Intent& intent = process_.intent();
  if (world_.awaits_mount(machine_))
    return invalid("starts beneath a mount point that /etc/fstab lists");
  if (machine_.disk.has_file(storage::kInnerMarker) &&
      !machine_.disk.has_file(storage::kIdentityFile))
    return invalid("starts empty, although the folder `member` shows that it had data");
  if (has_data(machine_.disk)) {
    // A node keeps its command's id, and is then refused, if its directory's member was removed.
    const bool is_member = std::as_const(world_.members_now).find(machine_.volume.member);
    if (intent.auto_replaces && is_member && place.id != machine_.volume.member)
      return invalid("gives up its data directory for another id");
  } else if (intent.by_name() && !is_initial_member(world_, machine_.id) && has_heard_ &&
             place.members.empty() && place.other_cluster == ClusterId()) {
    return invalid("takes an initial member's id, although a member has answered");
  }
  return {};
}

void ProcessHost::on_opening() {
  has_begun_empty_ = !has_data(machine_.disk);
}

Result<node::NodeConfig> ProcessHost::node_config() const {
  const node::Place& place = process_.place();
  VESPER_TRY(check_choice(place));
  // The id may belong to a member on another machine, on whose address vesperd would try to listen.
  // If two machines have one URL, the spare has taken that URL over.
  for (const raft::Member& each : place.members) {
    if (each.id != place.id || world_.is_at(each, machine_)) continue;
    if (urls_of(each) == history_.peer_urls && each.id < first_id_of(machine_.id)) continue;
    const bool is_lost = !has_data(machine_.disk) && is_initial_member(world_, machine_.id);
    return Error{is_lost ? ErrorCode::kMismatch : ErrorCode::kUnavailable,
                 "cannot listen on the address of another machine"};
  }
  node::NodeConfig config = config_;
  config.auto_replaces = process_.intent().auto_replaces;
  node::take_place(process_.intent(), place, config);
  return config;
}

node::NodeStatus ProcessHost::node_status() {
  const node::Node& node = machine_.real_node();
  node::NodeStatus status = node::status_of(node, [&](NodeId id) {
    if (id.value() >= world_.members.size()) return std::string();
    const bool is_own = id == node.config().id;
    return urls_of(is_own ? machine_.id : world_.destination_of(machine_, id).id).front();
  });
  if (caller_) status.caller = urls_of(*caller_).front();
  return status;
}

// --- The data directory ---

node::DirectoryFacts ProcessHost::look() {
  if (world_.awaits_mount(machine_)) {
    world_.marks.hit("start waited for a mount");
    return {.path = "DIR", .missing_mount = "DIR"};
  }
  const SimDisk& disk = machine_.disk;
  const std::vector<storage::FileInfo> files = disk.files();
  return {
      .path = "DIR",
      .has_node_files = std::ranges::any_of(files, node::is_node_file, &storage::FileInfo::name),
      .has_inner_marker = disk.has_file(storage::kInnerMarker),
      .has_outer_marker = disk.has_file(storage::kOuterMarker)};
}

storage::Disk& ProcessHost::disk() {
  return machine_.disk;
}

std::uint64_t ProcessHost::path_changes() {
  return machine_.disk.is_covered() ? 1 : 0;
}

std::optional<ClusterId> ProcessHost::covering_cluster() {
  if (!machine_.disk.is_covered()) return std::nullopt;
  return machine_.absent->own.volume.cluster;
}

void ProcessHost::stop_disk() {
  machine_.disk.stop();
}

Status ProcessHost::run_in_own_directory(std::vector<storage::DiskOp> ops) {
  Status status = machine_.disk.run_beneath_cover(std::move(ops));
  if (machine_.volume.cluster != ClusterId() && !machine_.disk.has_file(storage::kIdentityFile)) {
    world_.marks.hit("directory retired");
    machine_.has_retired = true;
  }
  return status;
}

const node::Clock& ProcessHost::clock() const {
  return machine_.clock;
}

// --- The peers ---

raft::Urls ProcessHost::urls_of(MachineId machine) const {
  const NodeId first = first_id_of(machine);
  if (world_.config.named && is_initial_member(world_, machine)) return founder_urls(first);
  const raft::Member* const listed = std::as_const(world_.members_now).find(first);
  if (world_.config.named && listed != nullptr && world_.machine_at(*listed).id == machine)
    return listed->peer_urls();
  const raft::Urls& known = world_.machine(machine).starts.peer_urls;
  return known.empty() ? raft::Urls{name_of(first)} : known;
}

raft::Urls ProcessHost::urls_of(const raft::Member& listed) const {
  if (listed.id.value() >= world_.members.size()) return listed.peer_urls();
  return urls_of(world_.machine_at(listed).id);
}

Result<node::PeerAnswer> ProcessHost::answer_of(const Machine& peer) {
  const raft::Raft& raft = *peer.real_node().raft();
  std::vector<node::PeerAnswer>& answers = history_.answers;
  node::PeerAnswer answer{.members = raft.configuration().members(),
                          .is_committed = raft.configurations().latest_index() <= raft.commit(),
                          .is_of_leader = raft.is_leader(),
                          .cluster = peer.real_node().identity().cluster,
                          .next_id = raft.configuration().next_id(),
                          .token = peer.real_node().config().initial_cluster.token_hash(),
                          .record = std::to_string(answers.size())};
  if (const auto leader = raft.leader())
    answer.leader_url = urls_of(world_.destination_of(peer, *leader).id).front();
  for (raft::Member& each : answer.members) {
    // A simulated restore records etcd-style URLs, even for nodes that start with an ip list.
    const NodeId first = world_.first_id_at(each);
    const bool is_restored = !world_.config.named && each.address == founder_urls(first).front();
    if (each.address.empty() || is_restored) each.set_peer_urls(urls_of(each));
  }
  return answers.emplace_back(std::move(answer));
}

const Machine* ProcessHost::peer_at(const std::string& url) const {
  const Machine* peer = nullptr;
  for (const auto& each : world_.machines) {
    const bool runs = each->node && each->real_node().raft() != nullptr && !each->has_stopped;
    if (runs && std::ranges::count(urls_of(each->id), url) > 0) peer = each.get();
  }
  return peer;
}

bool ProcessHost::reaches(const Machine& peer) const {
  return world_.links.passes(machine_.id, peer.id) && world_.links.passes(peer.id, machine_.id);
}

// The request may arrive late, even after this process has ended, and the answer may be lost.
void ProcessHost::ask_to_replace(const std::string& url, const node::PeerAnswer& /*machines*/,
                                 NodeId lost) {
  replacement_answer_ = std::make_shared<std::optional<Status>>();
  answer_at_ = machine_.clock.now() + kLatestAnswer;
  const Machine* const peer = peer_at(url);
  if (peer == nullptr || !reaches(*peer)) return;
  const auto on_answer = [&world = world_, &machine = machine_,
                          awaited = std::weak_ptr(replacement_answer_),
                          is_lost = draws_.chance_ppm(100'000)](const node::Answer& answer) {
    if (awaited.expired() || is_lost) return;
    const auto* const refusal = std::get_if<node::Impossible>(&answer);
    *awaited.lock() =
        node::is_any_of<node::MembersChanged>(answer)
            ? Status()
            : Error{ErrorCode::kUnavailable, refusal != nullptr ? refusal->why : "not committed"};
    world.plan_turn(machine);
  };
  const Duration latest = draws_.chance_ppm(200'000) ? kLatestAnswer * 2 : kQuickAnswer;
  world_.after(draws_.between({}, latest), [&world = world_, to = peer->member, lost, on_answer] {
    world.ask_to_replace(to, lost, true, on_answer);
  });
}

void ProcessHost::ask(const std::string& url) {
  const Machine* const peer = peer_at(url);
  const bool is_reached = peer != nullptr && !peer->is_paused && reaches(*peer);
  const bool is_lost = unanswered_-- > 0;
  answer_ =
      is_reached && !is_lost ? answer_of(*peer) : Error{ErrorCode::kUnavailable, "does not answer"};
  const bool is_slow = peer != nullptr && (!is_reached || draws_.chance_ppm(200'000));
  answer_at_ = machine_.clock.now() + draws_.between({}, is_slow ? kLatestAnswer : kQuickAnswer);
}

Result<node::PeerAnswer> ProcessHost::read_record(std::string_view record) const {
  const std::vector<node::PeerAnswer>& answers = history_.answers;
  std::size_t position = answers.size();
  std::from_chars(record.data(), record.data() + record.size(), position);
  if (position < answers.size()) return answers[position];
  return Error{ErrorCode::kCorruption, "the file is damaged"};
}

void ProcessHost::log(Level /*level*/, const std::string& text) {
  world_.observers.tell<&WorldObserver::on_note>(world_.now, machine_.member, text);
}

}  // namespace vesper::sim
