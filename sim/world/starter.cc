#include "sim/world/starter.h"

#include <algorithm>
#include <charconv>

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

Starter::Starter(WorldImpl& world, Machine& machine, node::NodeConfig config, Random random)
    : world_(world),
      machine_(machine),
      history_(machine.starts),
      config_(std::move(config)),
      random_(random),
      draws_(random, {Purpose::kPeerAnswer}),
      options_{.id = first_id_of(machine.id),
               .forces_new_cluster = std::exchange(machine.forces_new_cluster, false),
               .wal = config_.wal,
               .sessions = config_.sessions,
               .waits = config_.raft.waits,
               .auto_replaces = config_.auto_replaces} {
  history_.peer_urls = urls_of(machine.id);
  if (const auto caller = std::exchange(history_.caller, std::nullopt))
    options_.caller = urls_of(*caller).front();
  if (world.config.named) {
    options_.named = identity_of(
        {first_id_of(machine.id), world.config.nodes, machine.life, history_.peer_urls});
    // A spare that takes over an initial member's URLs may reuse that member's command line. But
    // that command line lists only initial members as peers, so one of them must still be a member.
    const bool has_initial_member =
        world.members_now.members().front().id.value() < world.config.nodes;
    const bool is_old = !std::exchange(history_.has_printed_command, false) &&
                        options_.named->state == node::ClusterState::kNew && has_initial_member;
    if (!is_initial_member(world, machine.id) && !is_old) use_printed_command();
  } else if (!is_initial_member(world, machine.id)) {
    // The operator puts a substitute's id into the command once the replaced member is gone.
    bool needs_id = !has_data(machine.disk);
    for (const raft::Member& each : world.members_now.members()) {
      if (!world.is_at(each, machine)) {
        options_.join.push_back(name_of(world.first_id_at(each)));
      } else if (std::exchange(needs_id, false)) {
        options_.id = each.id;
      }
    }
    if (options_.join.empty()) options_.join = {name_of(NodeId(0))};
    // A recovery names the node by the id of its directory, which may be a substitute's.
    if (world.disasters.count > 0 && has_data(machine.disk)) options_.id = machine.volume.member;
  } else if (options_.auto_replaces) {
    for (NodeId id; id.value() < world.config.nodes; id = id.next())
      options_.ip_list.push_back(name_of(id));
  }
  // In some starts, the first questions to peers get no answer. This is the harder case: the node
  // may then choose a wrong id, and the cluster must refuse the node.
  if (draws_.chance_ppm(300'000))
    unanswered_ = options_.finds_id_by_url() ? 2 * world.config.nodes : 1;
  begin();
}

void Starter::begin() {
  node::BootstrapPeers& peers = *this;
  node::BootstrapLog& log = *this;
  node::DataPath& path = *this;
  bootstrap_ = std::make_unique<node::Bootstrap>(
      options_,
      node::BootstrapEnvironment{machine_.clock, machine_.disk, peers, log, path, random_});
  bootstrap_->start();
}

// Switches to the flags that `etcdctl member add` prints: the initial cluster lists the current
// members, and the cluster state is "existing".
void Starter::use_printed_command() {
  if (!options_.named) return;
  std::vector<node::InitialMember> listed;
  for (const raft::Member& each : world_.members_now.members())
    listed.push_back({name_of(each.id), urls_of(each)});
  options_.named->state = node::ClusterState::kExisting;
  if (auto cluster = node::InitialCluster::make(listed, "token"); cluster.ok())
    options_.named->initial_cluster = std::move(cluster.value());
}

// Follows the advice of an empty --join node that finds its id removed: the operator puts the id of
// the later member at the node's address into the command. False: there is no such member.
bool Starter::use_later_id() {
  // A process that has asked for the substitute must find that id by itself.
  if (options_.join.empty() || has_data(machine_.disk) || has_asked_to_replace_) return false;
  for (const raft::Member& each : world_.members_now.members()) {
    if (each.id <= options_.id || !world_.is_at(each, machine_)) continue;
    options_.id = each.id;
    return true;
  }
  return false;
}

Instant Starter::next_deadline() const {
  return bootstrap_->result() != nullptr ? machine_.clock.now()
                                         : std::min(answer_at_, bootstrap_->next_deadline());
}

void Starter::pass_on_answers() {
  if (replacement_answer_ && (*replacement_answer_ || machine_.clock.now() >= answer_at_)) {
    const Status answer = std::exchange(replacement_answer_, nullptr)
                              ->value_or(Error{ErrorCode::kUnavailable, "no answer"});
    answer_at_ = Instant::never();
    bootstrap_->on_replacement_answer(answer);
  }
  if (answer_ && machine_.clock.now() >= answer_at_) {
    Result<node::PeerAnswer> answer = std::move(*answer_);
    answer_.reset();
    answer_at_ = Instant::never();
    has_heard_ = has_heard_ || answer.ok();
    bootstrap_->on_answer(std::move(answer));
  }
}

std::optional<Result<node::NodeConfig>> Starter::run_turn() {
  pass_on_answers();
  bootstrap_->on_time();
  bootstrap_->verify();
  const Result<node::Place>* const place = bootstrap_->result();
  if (place == nullptr) return std::nullopt;
  if (!place->ok() && place->error().code == ErrorCode::kRemoved && use_later_id()) {
    begin();
    return std::nullopt;
  }
  return outcome(*place);
}

// A wrong id is safe, because the cluster must agree to it. But Bootstrap must not choose one if
// it could know better. No fault explains the error, so the run fails.
Status Starter::check_choice(const node::Place& place) const {
  if (has_data(machine_.disk)) {
    // A node keeps its command's id, and is then refused, if its directory's member was removed.
    const bool is_member = std::as_const(world_.members_now).find(machine_.volume.member);
    if (options_.auto_replaces && is_member && place.id != machine_.volume.member)
      return invalid("gives up its data directory for another id");
  } else if (options_.named && !is_initial_member(world_, machine_.id) && has_heard_ &&
             place.members.empty() && place.other_cluster == ClusterId()) {
    return invalid("takes an initial member's id, although a member has answered");
  }
  return {};
}

Result<node::NodeConfig> Starter::outcome(const Result<node::Place>& found) const {
  const bool is_spare = !is_initial_member(world_, machine_.id);
  if (!found.ok()) {
    // A spare is late if its member was removed, or got another URL, before the spare joined.
    const bool is_late =
        found.error().code == ErrorCode::kMismatch && !machine_.volume.is_wiped && is_spare;
    return is_late ? Error{ErrorCode::kUnavailable, found.error().message} : found.error();
  }
  const node::Place& place = found.value();
  VESPER_TRY(check_choice(place));
  // The id may belong to a member on another machine, on whose address vesperd would try to listen.
  // If two machines have one URL, the spare has taken that URL over.
  for (const raft::Member& each : place.members) {
    if (each.id != place.id || world_.is_at(each, machine_)) continue;
    if (urls_of(each) == history_.peer_urls && each.id < first_id_of(machine_.id)) continue;
    return Error{
        has_data(machine_.disk) || is_spare ? ErrorCode::kUnavailable : ErrorCode::kMismatch,
        "cannot listen on the address of another machine"};
  }
  node::NodeConfig config = config_;
  config.id = is_spare ? place.id : options_.id;
  config.cluster_size = is_spare ? 0 : world_.config.nodes;
  config.join_by = place.join_by;
  if (options_.named) {
    node::take_place(*options_.named, place, config);
  } else if (!is_spare) {
    node::take_place_at_line(place, config);
  }
  return config;
}

// --- The peers ---

raft::Urls Starter::urls_of(MachineId machine) const {
  const NodeId first = first_id_of(machine);
  if (world_.config.named && is_initial_member(world_, machine)) return founder_urls(first);
  const raft::Member* const listed = std::as_const(world_.members_now).find(first);
  if (world_.config.named && listed != nullptr && world_.machine_at(*listed).id == machine)
    return listed->peer_urls();
  const raft::Urls& known = world_.machine(machine).starts.peer_urls;
  return known.empty() ? raft::Urls{name_of(first)} : known;
}

raft::Urls Starter::urls_of(const raft::Member& listed) const {
  if (listed.id.value() >= world_.members.size()) return listed.peer_urls();
  return urls_of(world_.machine_at(listed).id);
}

Result<node::PeerAnswer> Starter::answer_of(const Machine& peer) {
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

const Machine* Starter::peer_at(const std::string& url) const {
  const Machine* peer = nullptr;
  for (const auto& each : world_.machines) {
    const bool runs = each->node && each->real_node().raft() != nullptr && !each->has_stopped;
    if (runs && std::ranges::count(urls_of(each->id), url) > 0) peer = each.get();
  }
  return peer;
}

bool Starter::reaches(const Machine& peer) const {
  return world_.links.passes(machine_.id, peer.id) && world_.links.passes(peer.id, machine_.id);
}

// The request may arrive late, even after this process has ended, and the answer may be lost.
void Starter::ask_to_replace(const std::string& url, const node::PeerAnswer& /*machines*/,
                             NodeId lost) {
  has_asked_to_replace_ = true;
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

void Starter::ask(const std::string& url) {
  const Machine* const peer = peer_at(url);
  const bool is_reached = peer != nullptr && !peer->is_paused && reaches(*peer);
  const bool is_lost = unanswered_-- > 0;
  answer_ =
      is_reached && !is_lost ? answer_of(*peer) : Error{ErrorCode::kUnavailable, "does not answer"};
  const bool is_slow = peer != nullptr && (!is_reached || draws_.chance_ppm(200'000));
  answer_at_ = machine_.clock.now() + draws_.between({}, is_slow ? kLatestAnswer : kQuickAnswer);
}

Result<node::PeerAnswer> Starter::read_record(std::string_view record) const {
  const std::vector<node::PeerAnswer>& answers = history_.answers;
  std::size_t position = answers.size();
  std::from_chars(record.data(), record.data() + record.size(), position);
  if (position < answers.size()) return answers[position];
  return Error{ErrorCode::kCorruption, "the file is damaged"};
}

std::uint64_t Starter::changes() {
  return machine_.disk.is_covered() ? 1 : 0;
}

void Starter::inform(const std::string& text) {
  world_.observers.tell<&WorldObserver::on_note>(world_.now, machine_.member, text);
}

}  // namespace vesper::sim
