#include "sim/world/starter.h"

#include <algorithm>
#include <charconv>

#include "sim/world/named.h"
#include "sim/world/world_impl.h"

namespace vesper::sim {

namespace {

constexpr Duration kQuickAnswer = Duration::milliseconds(2);
constexpr Duration kLatestAnswer = Duration::milliseconds(500);

bool is_initial_member(const WorldImpl& world, NodeId machine) {
  return machine.value() < world.config.nodes;
}

}  // namespace

bool has_data(const SimDisk& disk) {
  const auto file = disk.look_at(storage::kIdentityFile);
  if (!file.ok()) return false;
  const auto identity = storage::decode_identity(file.value().view());
  return identity.ok() && identity.value().formed();
}

Starter::Starter(WorldImpl& world, Member& member, node::NodeConfig config, Random random)
    : world_(world),
      member_(member),
      history_(world.member(member.origin).starts),
      config_(std::move(config)),
      random_(random),
      draws_(random, {Purpose::kPeerAnswer}),
      options_{.id = member.origin,
               .forces_new_cluster = std::exchange(member.forces_new_cluster, false),
               .wal = config_.wal,
               .sessions = config_.sessions,
               .waits = config_.raft.waits,
               .auto_replaces = config_.auto_replaces} {
  history_.peer_urls = urls_of(member.id);
  if (const auto caller = std::exchange(history_.caller, std::nullopt))
    options_.caller = urls_of(*caller).front();
  if (world.config.named) {
    options_.named =
        identity_of({member.origin, world.config.nodes, member.life, history_.peer_urls});
    // A spare that takes over an initial member's URLs may reuse that member's command line. But
    // that command line lists only initial members as peers, so one of them must still be a member.
    const bool has_initial_member =
        is_initial_member(world, world.members_now.members().front().id);
    const bool is_old = options_.named->state == node::ClusterState::kNew && has_initial_member;
    if (!is_initial_member(world, member.origin) && !is_old) use_printed_command();
  } else if (!is_initial_member(world, member.origin)) {
    // The operator puts a substitute's id into the command once the replaced member is gone.
    bool needs_id = !has_data(member.disk);
    for (const raft::Member& each : world.members_now.members()) {
      if (world.origin_of(each) != member.origin) {
        options_.join.push_back(name_of(world.origin_of(each)));
      } else if (std::exchange(needs_id, false)) {
        options_.id = each.id;
      }
    }
    if (options_.join.empty()) options_.join = {name_of(NodeId(0))};
    // A recovery names the node by the id of its directory, which may be a substitute's.
    if (world.disasters.count > 0 && has_data(member.disk)) options_.id = member.id;
  } else if (options_.auto_replaces) {
    for (NodeId id; id.value() < world.config.nodes; id = id.next())
      options_.ip_list.push_back(name_of(id));
  }
  // In some starts, the first questions to peers get no answer. This is the harder case: the node
  // may then choose a wrong id, and the cluster must refuse the node.
  if (draws_.chance_ppm(300'000))
    unanswered_ = options_.finds_id_by_url() ? 2 * world.config.nodes : 1;
  if (!history_.place) begin();
}

void Starter::begin() {
  node::BootstrapPeers& peers = *this;
  node::BootstrapLog& log = *this;
  node::DataPath& path = *this;
  bootstrap_ = std::make_unique<node::Bootstrap>(
      options_, node::BootstrapEnvironment{member_.clock, member_.disk, peers, log, path, random_});
  bootstrap_->start();
}

// Switches to the flags that `etcdctl member add` prints: the initial cluster lists the current
// members, and the cluster state is "existing".
void Starter::use_printed_command() {
  if (!options_.named) return;
  std::vector<node::InitialMember> listed;
  for (const raft::Member& each : world_.members_now.members())
    listed.push_back({name_of(each.id), urls_of(each.id)});
  options_.named->state = node::ClusterState::kExisting;
  if (auto cluster = node::InitialCluster::make(listed, "token"); cluster.ok())
    options_.named->initial_cluster = std::move(cluster.value());
}

// Follows the advice of an empty --join node that finds its id removed: the operator puts the id of
// the later member at the node's address into the command. False: there is no such member.
bool Starter::use_later_id() {
  // A process that has asked for the substitute must find that id by itself.
  if (options_.join.empty() || has_data(member_.disk) || has_asked_to_replace_) return false;
  for (const raft::Member& each : world_.members_now.members()) {
    if (each.id <= options_.id || world_.origin_of(each) != member_.origin) continue;
    options_.id = each.id;
    return true;
  }
  return false;
}

Instant Starter::next_deadline() const {
  return bootstrap_->result() != nullptr ? member_.clock.now()
                                         : std::min(answer_at_, bootstrap_->next_deadline());
}

void Starter::pass_on_answers() {
  if (replacement_answer_ && (*replacement_answer_ || member_.clock.now() >= answer_at_)) {
    const Status answer = std::exchange(replacement_answer_, nullptr)
                              ->value_or(Error{ErrorCode::kUnavailable, "no answer"});
    answer_at_ = Instant::never();
    bootstrap_->on_replacement_answer(answer);
  }
  if (answer_ && member_.clock.now() >= answer_at_) {
    Result<node::PeerAnswer> answer = std::move(*answer_);
    answer_.reset();
    answer_at_ = Instant::never();
    has_heard_ = has_heard_ || answer.ok();
    bootstrap_->on_answer(std::move(answer));
  }
}

std::optional<Result<node::NodeConfig>> Starter::run_turn() {
  if (const auto known = std::exchange(history_.place, std::nullopt)) return outcome(*known);
  pass_on_answers();
  bootstrap_->on_time();
  bootstrap_->verify();
  const Result<node::Place>* const place = bootstrap_->result();
  if (place == nullptr) return std::nullopt;
  if (!place->ok() && place->error().code == ErrorCode::kCovered) return place->error();
  if (!place->ok() && place->error().code == ErrorCode::kRemoved && use_later_id()) {
    begin();
    return std::nullopt;
  }
  // The checkers know one directory for each id, so no empty node may join under the id of a volume
  // that has not joined itself.
  const bool is_id_reserved = member_.is_off_volume() && !has_data(*member_.detached_volume);
  if (place->ok() && options_.auto_replaces &&
      (place->value().id != member_.id || is_id_reserved)) {
    if (has_data(member_.disk)) {
      // The node keeps its command's id, and vesperd then refuses the removed member's directory.
      if (std::as_const(world_.members_now).find(member_.id) == nullptr)
        return Error{ErrorCode::kMismatch, "the data directory belongs to a removed member"};
      return invalid("gives up its data directory for another id");
    }
    other_place_ = place->value();
    return Error{ErrorCode::kUnavailable, "continues as " + name_of(place->value().id)};
  }
  if (is_id_reserved) return Error{ErrorCode::kMismatch, "its volume is empty"};
  if (!place->ok() || place->value().id == member_.id) return outcome(*place);

  // The bootstrap has chosen another id, but a simulated machine can run only under its own id. For
  // example, a wiped initial member gets the id of the spare that has taken over its URLs.
  if (is_initial_member(world_, member_.id) || !options_.named)
    return Error{ErrorCode::kMismatch, "another machine has taken its place"};
  if (has_heard_ && place->value().members.empty() && place->value().other_cluster == ClusterId())
    return invalid("takes an initial member's id, although a member has answered");
  // This spare has chosen a wrong id, because it got no answer or an outdated one. Try again.
  use_printed_command();
  begin();
  return std::nullopt;
}

Result<node::NodeConfig> Starter::outcome(const Result<node::Place>& place) const {
  if (!place.ok()) {
    // A spare is late if its member was removed, or got another URL, before the spare joined.
    const bool is_late = place.error().code == ErrorCode::kMismatch && !member_.is_wiped &&
                         !is_initial_member(world_, member_.id);
    return is_late ? Error{ErrorCode::kUnavailable, place.error().message} : place.error();
  }
  // After a restore, the id in the command of an empty --join node may belong to a substitute on
  // another machine. vesperd would try to listen on that machine's address.
  for (const raft::Member& each : place.value().members) {
    if (each.id == member_.id && world_.origin_of(each) != member_.origin)
      return Error{ErrorCode::kUnavailable, "cannot listen on the address of another machine"};
  }
  node::NodeConfig config = config_;
  config.join_by = place.value().join_by;
  if (options_.named) node::take_place(*options_.named, place.value(), config);
  return config;
}

// --- The peers ---

raft::Urls Starter::urls_of(NodeId machine) const {
  machine = world_.member(machine).origin;
  if (world_.config.named && is_initial_member(world_, machine)) return founder_urls(machine);
  const raft::Member* const listed = std::as_const(world_.members_now).find(machine);
  if (world_.config.named && listed != nullptr) return listed->peer_urls();
  const raft::Urls& known = world_.member(machine).starts.peer_urls;
  return known.empty() ? raft::Urls{name_of(machine)} : known;
}

Result<node::PeerAnswer> Starter::answer_of(const Member& peer) {
  const raft::Raft& raft = *peer.node->raft();
  std::vector<node::PeerAnswer>& answers = history_.answers;
  node::PeerAnswer answer{.members = raft.configuration().members(),
                          .is_committed = raft.configurations().latest_index() <= raft.commit(),
                          .is_of_leader = raft.is_leader(),
                          .cluster = peer.node->identity().cluster,
                          .next_id = raft.configuration().next_id(),
                          .token = peer.node->config().initial_cluster.token_hash(),
                          .record = std::to_string(answers.size())};
  if (const auto leader = raft.leader()) answer.leader_url = urls_of(*leader).front();
  for (raft::Member& each : answer.members) {
    // A simulated restore records etcd-style URLs, even for nodes that start with an ip list.
    const NodeId origin = world_.origin_of(each);
    const bool is_restored = !world_.config.named && each.address == founder_urls(origin).front();
    if (each.address.empty() || is_restored) each.set_peer_urls(urls_of(origin));
  }
  return answers.emplace_back(std::move(answer));
}

const Member* Starter::peer_at(const std::string& url) const {
  const Member* peer = nullptr;
  for (const auto& each : world_.members) {
    const bool runs = each->node && each->node->raft() != nullptr && !each->has_stopped;
    if (runs && std::ranges::count(urls_of(each->id), url) > 0) peer = each.get();
  }
  return peer;
}

bool Starter::reaches(const Member& peer) const {
  return world_.links.passes(member_.id, peer.id) && world_.links.passes(peer.id, member_.id);
}

// The request may arrive late, even after this process has ended, and the answer may be lost.
void Starter::ask_to_replace(const std::string& url, const node::PeerAnswer& /*members*/,
                             NodeId lost) {
  has_asked_to_replace_ = true;
  replacement_answer_ = std::make_shared<std::optional<Status>>();
  answer_at_ = member_.clock.now() + kLatestAnswer;
  const Member* const peer = peer_at(url);
  if (peer == nullptr || !reaches(*peer)) return;
  const auto on_answer = [&world = world_, &member = member_,
                          awaited = std::weak_ptr(replacement_answer_),
                          is_lost = draws_.chance_ppm(100'000)](const node::Answer& answer) {
    if (awaited.expired() || is_lost) return;
    const auto* const refusal = std::get_if<node::Impossible>(&answer);
    *awaited.lock() =
        node::is_any_of<node::MembersChanged>(answer)
            ? Status()
            : Error{ErrorCode::kUnavailable, refusal != nullptr ? refusal->why : "not committed"};
    world.plan_turn(member);
  };
  const Duration latest = draws_.chance_ppm(200'000) ? kLatestAnswer * 2 : kQuickAnswer;
  world_.after(draws_.between({}, latest), [&world = world_, to = peer->id, lost, on_answer] {
    world.ask_to_replace(to, lost, true, on_answer);
  });
}

void Starter::ask(const std::string& url) {
  const Member* const peer = peer_at(url);
  const bool is_reached = peer != nullptr && !peer->is_paused && reaches(*peer);
  const bool is_lost = unanswered_-- > 0;
  answer_ =
      is_reached && !is_lost ? answer_of(*peer) : Error{ErrorCode::kUnavailable, "does not answer"};
  const bool is_slow = peer != nullptr && (!is_reached || draws_.chance_ppm(200'000));
  answer_at_ = member_.clock.now() + draws_.between({}, is_slow ? kLatestAnswer : kQuickAnswer);
}

Result<node::PeerAnswer> Starter::read_record(std::string_view record) const {
  const std::vector<node::PeerAnswer>& answers = history_.answers;
  std::size_t position = answers.size();
  std::from_chars(record.data(), record.data() + record.size(), position);
  if (position < answers.size()) return answers[position];
  return Error{ErrorCode::kCorruption, "the file is damaged"};
}

std::uint64_t Starter::changes() {
  return member_.disk.is_covered() ? 1 : 0;
}

void Starter::inform(const std::string& text) {
  world_.observers.tell<&WorldObserver::on_note>(world_.now, member_.id, text);
}

}  // namespace vesper::sim
