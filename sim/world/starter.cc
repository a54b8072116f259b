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

Starter::Starter(WorldImpl& world, Member& member, node::NodeConfig config, Random random)
    : world_(world),
      member_(member),
      config_(std::move(config)),
      random_(random),
      draws_(random, {Purpose::kPeerAnswer}),
      options_{.id = member.id,
               .forces_new_cluster = std::exchange(member.forces_new_cluster, false),
               .wal = config_.wal,
               .sessions = config_.sessions,
               .waits = config_.raft.waits} {
  StartHistory& history = member.starts;
  history.peer_urls = urls_of(member.id);
  if (const auto caller = std::exchange(history.caller, std::nullopt))
    options_.caller = urls_of(*caller).front();
  if (world.config.named) {
    options_.named = identity_of({member.id, world.config.nodes, member.life, history.peer_urls});
    // The old command of an initial member is useless when the other initial members are gone.
    const bool has_initial_member =
        is_initial_member(world, world.members_now.members().front().id);
    const bool is_old = options_.named->state == node::ClusterState::kNew && has_initial_member;
    if (!is_initial_member(world, member.id) && !is_old) use_printed_command();
  } else if (!is_initial_member(world, member.id)) {
    for (const raft::Member& each : world.members_now.members()) {
      if (each.id != member.id) options_.join.push_back(name_of(each.id));
    }
    if (options_.join.empty()) options_.join = {name_of(NodeId(0))};
  }
  // A node that hears nobody is the harder case: then the cluster must keep it out.
  if (draws_.chance_ppm(300'000)) unanswered_ = world.config.named ? 2 * world.config.nodes : 1;
  begin();
}

void Starter::begin() {
  node::BootstrapPeers& peers = *this;
  node::BootstrapLog& log = *this;
  bootstrap_ = std::make_unique<node::Bootstrap>(
      options_, node::BootstrapEnvironment{member_.clock, member_.disk, peers, log, random_});
  bootstrap_->start();
}

// What `member add` prints.
void Starter::use_printed_command() {
  if (!options_.named) return;
  std::vector<node::InitialMember> listed;
  for (const raft::Member& each : world_.members_now.members())
    listed.push_back({name_of(each.id), urls_of(each.id)});
  options_.named->state = node::ClusterState::kExisting;
  if (auto cluster = node::InitialCluster::make(listed, "token"); cluster.ok())
    options_.named->initial_cluster = std::move(cluster.value());
}

Instant Starter::next_deadline() const {
  return bootstrap_->result() != nullptr ? member_.clock.now()
                                         : std::min(answer_at_, bootstrap_->next_deadline());
}

std::optional<Result<node::NodeConfig>> Starter::run_turn() {
  if (answer_ && member_.clock.now() >= answer_at_) {
    Result<node::PeerAnswer> answer = std::move(*answer_);
    answer_.reset();
    answer_at_ = Instant::never();
    has_heard_ = has_heard_ || answer.ok();
    bootstrap_->on_answer(std::move(answer));
  }
  bootstrap_->on_time();
  bootstrap_->verify();
  const Result<node::Place>* const place = bootstrap_->result();
  if (place == nullptr) return std::nullopt;
  if (!place->ok() || place->value().id == member_.id) return outcome(*place);

  // A machine has one id here. A wiped initial member whose URLs have passed to a spare is that
  // spare.
  if (is_initial_member(world_, member_.id) || !options_.named)
    return Error{ErrorCode::kMismatch, "another machine has taken its place"};
  if (has_heard_ && place->value().members.empty() && place->value().other_cluster == ClusterId())
    return invalid("takes an initial member's id, although a member has answered");
  // A spare has heard nobody, or an old answer.
  use_printed_command();
  begin();
  return std::nullopt;
}

Result<node::NodeConfig> Starter::outcome(const Result<node::Place>& place) const {
  if (!place.ok()) {
    // It was removed, or got another URL, before it joined.
    const bool is_late = place.error().code == ErrorCode::kMismatch && !member_.is_wiped &&
                         !is_initial_member(world_, member_.id);
    return is_late ? Error{ErrorCode::kUnavailable, place.error().message} : place.error();
  }
  node::NodeConfig config = config_;
  config.join_by = place.value().join_by;
  if (options_.named) node::take_place(*options_.named, place.value(), config);
  return config;
}

// --- The peers ---

raft::Urls Starter::urls_of(NodeId machine) const {
  if (world_.config.named && is_initial_member(world_, machine)) return founder_urls(machine);
  const raft::Member* const listed = std::as_const(world_.members_now).find(machine);
  if (world_.config.named && listed != nullptr) return listed->peer_urls();
  const raft::Urls& known = world_.member(machine).starts.peer_urls;
  return known.empty() ? raft::Urls{name_of(machine)} : known;
}

Result<node::PeerAnswer> Starter::answer_of(const Member& peer) {
  const raft::Raft& raft = *peer.node->raft();
  std::vector<node::PeerAnswer>& answers = member_.starts.answers;
  node::PeerAnswer answer{.members = raft.configuration().members(),
                          .is_committed = raft.configurations().latest_index() <= raft.commit(),
                          .is_of_leader = raft.is_leader(),
                          .cluster = peer.node->identity().cluster,
                          .next_id = raft.configuration().next_id(),
                          .token = peer.node->config().initial_cluster.token_hash(),
                          .record = std::to_string(answers.size())};
  if (const auto leader = raft.leader()) answer.leader_url = urls_of(*leader).front();
  for (raft::Member& each : answer.members) {
    if (each.address.empty()) each.set_peer_urls(urls_of(each.id));
  }
  return answers.emplace_back(std::move(answer));
}

void Starter::ask(const std::string& url) {
  const Member* peer = nullptr;
  for (const auto& each : world_.members) {
    const bool runs = each->node && each->node->raft() != nullptr && !each->has_stopped;
    if (runs && std::ranges::count(urls_of(each->id), url) > 0) peer = each.get();
  }
  const bool is_reached = peer != nullptr && !peer->is_paused &&
                          world_.links.passes(member_.id, peer->id) &&
                          world_.links.passes(peer->id, member_.id);
  const bool is_lost = unanswered_-- > 0;
  answer_ =
      is_reached && !is_lost ? answer_of(*peer) : Error{ErrorCode::kUnavailable, "does not answer"};
  const bool is_slow = peer != nullptr && (!is_reached || draws_.chance_ppm(200'000));
  answer_at_ = member_.clock.now() + draws_.between({}, is_slow ? kLatestAnswer : kQuickAnswer);
}

Result<node::PeerAnswer> Starter::read_record(std::string_view record) const {
  const std::vector<node::PeerAnswer>& answers = member_.starts.answers;
  std::size_t position = answers.size();
  std::from_chars(record.data(), record.data() + record.size(), position);
  if (position < answers.size()) return answers[position];
  return Error{ErrorCode::kCorruption, "the file is damaged"};
}

void Starter::inform(const std::string& text) {
  world_.observers.tell<&WorldObserver::on_note>(world_.now, member_.id, text);
}

}  // namespace vesper::sim
