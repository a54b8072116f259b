#include "core/node/forming.h"

#include <algorithm>

#include "core/node/api/advice.h"
#include "core/node/members/membership.h"
#include "core/storage/disk_plan.h"
#include "core/storage/wal.h"

namespace vesper::node {

namespace {

// How long a Hello proves that its sender is up, in Hello intervals.
constexpr std::int64_t kHelloFreshIntervals = 10;
// How often a node that waits touches its disk, in Hello intervals.
constexpr std::int64_t kLookIntervals = 10;

}  // namespace

// --- Formation ---

Formation::Formation(Options options) : options_(options), heard_(options.cluster_size) {
  VESPER_CHECK(options_.id.value() < options_.cluster_size);
  VESPER_CHECK(options_.incarnation != Incarnation());
}

void Formation::on_hello(Instant now, const HelloFrom& hello) {
  VESPER_CHECK(hello.node.value() < heard_.size() && hello.node != options_.id);
  Heard& heard = heard_[hello.node.value()];
  // One of the two is gone, and this Hello may be a late one from it: the next Hello decides.
  if (heard.incarnation != hello.incarnation) heard = {hello.incarnation, std::nullopt};
  if (hello.heard == options_.incarnation) heard.at = now;
  heard.any_at = now;
}

std::vector<NodeId> Formation::waiting_for(Instant now) const {
  return silent(now, &Heard::at);
}

std::vector<NodeId> Formation::absent(Instant now) const {
  return silent(now, &Heard::any_at);
}

std::vector<NodeId> Formation::silent(Instant now, std::optional<Instant> Heard::*last) const {
  std::vector<NodeId> missing;
  for (std::uint32_t i = 0; i < heard_.size(); ++i) {
    if (NodeId(i) == options_.id) continue;
    const std::optional<Instant>& at = heard_[i].*last;
    if (!at || now - *at > options_.fresh_for) missing.push_back(NodeId(i));
  }
  return missing;
}

bool Formation::is_complete(Instant now) const {
  return options_.id == NodeId(0) && waiting_for(now).empty();
}

std::vector<Incarnation> Formation::founders() const {
  std::vector<Incarnation> founders;
  for (std::uint32_t i = 0; i < heard_.size(); ++i) {
    founders.push_back(NodeId(i) == options_.id ? options_.incarnation : heard_[i].incarnation);
  }
  return founders;
}

// --- Forming ---

Status Forming::begin(bool has_identity) {
  const NodeConfig& config = context_.config();
  next_hello_ = requested_until_ = consents_until_ = context_.now();
  next_look_ = context_.now() + config.hello_interval * kLookIntervals;
  is_stored_ = has_identity;
  if (!has_identity) {
    context_.identity() = {.node = config.id, .incarnation = Incarnation(draw_identity())};
    to_write_ = context_.identity();
  }
  if (config.is_joining()) {
    version_ = kOldestLiveVersion;  // every cluster reads it
    if (!config.join_by.empty()) return {};
    return Error{ErrorCode::kMismatch,
                 "the data directory is empty, and there is no other member that could "
                 "add this node to the cluster"};
  }
  // The first Hello begins the first interval.
  if (config.listen_intervals > 0) intervals_to_listen_ = config.listen_intervals + 1;
  formation_.emplace(Formation::Options{.id = config.id,
                                        .cluster_size = config.cluster_size,
                                        .incarnation = context_.identity().incarnation,
                                        .fresh_for = config.hello_interval * kHelloFreshIntervals});
  return {};
}

// Never 0, which means "none".
std::uint64_t Forming::draw_identity() {
  const DrawKey key{Purpose::kIdentity, context_.config().id.value()};
  std::uint64_t drawn = 0;
  while (drawn == 0) drawn = context_.environment().random.draw(key, draws_++);
  return drawn;
}

void Forming::run_turn(Instant now) {
  if (is_stored_ && now >= next_hello_ && intervals_to_listen_ > 0) --intervals_to_listen_;
  if (!in_flight_ && !is_looking_) {
    // The identity without a cluster is written first, so that a crash never leaves a log without
    // an identity. A node that has just been told of a cluster does not form another one.
    if (is_stored_ && !to_write_ && formation_) decide_to_form(now);
    if (to_write_) submit_identity();
    if (is_stored_ && !in_flight_ && now >= next_look_) look_at_directory(now);
  }
  if (now < next_hello_) return;
  next_hello_ = now + context_.config().hello_interval;
  // Other nodes must not hear of the incarnation before it is durable.
  if (is_stored_ && !in_flight_) say_hello(now);
}

bool Forming::consents(Instant now) const {
  if (was_called_by_later_member_) return false;
  return intervals_to_listen_ == 0 && (!context_.config().awaits_init || now < consents_until_);
}

Answer Forming::on_bootstrap_request(Instant now) {
  const NodeConfig& config = context_.config();
  if (!formation_)
    return Impossible{name_of(config.id) + " waits to be added to a cluster that exists"};
  if (is_called()) {
    return Impossible{name_of(*caller_) + " calls from a cluster that exists. " + kRepairOfLostDisk,
                      true};
  }
  std::string absent;
  for (const NodeId each : formation_->absent(now)) {
    absent += (absent.empty() ? "" : ", ") + name_of(each);
    if (each.value() < config.addresses.size()) absent += " at " + config.addresses[each.value()];
  }
  if (!absent.empty()) {
    return Impossible{name_of(config.id) + " does not hear from " + absent +
                          ". Each initial member must be up and empty, with the same list of "
                          "members and the same secret or certificate authority",
                      true};
  }
  requested_until_ = consents_until_ = now + config.hello_interval * kHelloFreshIntervals;
  return Bootstrapping();
}

void Forming::decide_to_form(Instant now) {
  if (!consents(now)) return;
  const NodeConfig& config = context_.config();
  if (config.form) {
    // The others' incarnations are unknown, so their wiped disks will look like first starts.
    std::vector<Incarnation> founders(config.cluster_size);
    founders[config.id.value()] = context_.identity().incarnation;
    form(ClusterId(draw_identity()), {std::move(founders), version_},
         Formed{.told_by = {}, .is_alone = true});
  } else if (formation_->is_complete(now)) {
    form(ClusterId(draw_identity()), {formation_->founders(), version_}, Formed());
  }
}

void Forming::form(ClusterId cluster, Form founding, const Formed& how) {
  to_write_ = context_.identity();
  to_write_->cluster = cluster;
  to_write_->founders = std::move(founding.founders);
  to_write_->founding_version = founding.founding_version;
  to_write_->format = version_;
  lineage_ = std::move(founding.lineage);
  how_ = how;
}

// When the identity names a cluster, the same batch first makes the log's first segment durable. So
// a directory that belongs to a cluster always has a log.
void Forming::submit_identity() {
  in_flight_ = std::exchange(to_write_, std::nullopt);
  storage::DiskBatch batch{storage::DiskLane::kLog, ++ticket_, {}};
  if (in_flight_->formed()) {
    const storage::DiskPlan plan(context_.environment().disk.measure());
    batch.ops = storage::Wal::format(*in_flight_, plan.fitted(context_.config().wal));
    if (!lineage_.empty())
      storage::append(storage::write_lineage(in_flight_->cluster, lineage_), batch.ops);
  }
  storage::append(storage::write_identity(*in_flight_), batch.ops);
  context_.environment().disk.submit(std::move(batch));
}

// The disk reports a late mount only with a batch, and a node that waits has nothing to write.
void Forming::look_at_directory(Instant now) {
  is_looking_ = true;
  next_look_ = now + context_.config().hello_interval * kLookIntervals;
  context_.environment().disk.submit(
      {storage::DiskLane::kLog, ++ticket_, {storage::MeasureVolume()}});
}

void Forming::on_disk_done(const Status& status) {
  if (!status.ok()) return context_.stop(status.error());
  if (std::exchange(is_looking_, false)) return;
  VESPER_CHECK(in_flight_.has_value());
  context_.identity() = *std::exchange(in_flight_, std::nullopt);
  is_stored_ = true;
  next_hello_ = context_.now();
}

void Forming::say_hello(Instant now) {
  const NodeConfig& config = context_.config();
  const auto say_to = [&](NodeId to) {
    const bool agrees = to.value() < config.cluster_size && consents(now);
    if (config.is_joining() && config.profile.is_named())
      context_.send_frame(to, Publish{config.profile});
    context_.send_frame(to, Hello{.cluster_size = static_cast<std::uint32_t>(config.cluster_size),
                                  .heard = agrees ? formation_->heard_of(to) : Incarnation(),
                                  .initial_cluster = config.initial_cluster.digest(),
                                  .asks_to_bootstrap = now < requested_until_});
  };
  for (std::uint32_t i = 0; i < config.cluster_size; ++i) {
    if (NodeId(i) != config.id) say_to(NodeId(i));
  }
  for (const NodeId member : config.join_by) say_to(member);
  if (later_member_) say_to(*later_member_);

  Waiting waiting{.nodes = config.join_by, .is_joining = config.is_joining()};
  if (awaits_init()) {
    const raft::Urls& clients = config.profile.client_urls;
    waiting.nodes = formation_->absent(now);
    waiting.init_at = clients.empty() ? config.addresses.at(config.id.value()) : clients.front();
  } else if (formation_) {
    waiting.nodes = formation_->waiting_for(now);
  }
  const bool is_silent = !reported_missing_ && waiting.nodes.empty() && waiting.init_at.empty();
  if (std::exchange(reported_missing_, waiting.nodes) != waiting.nodes && !is_silent)
    context_.emit(std::move(waiting));
}

bool Forming::awaits_init() const {
  return context_.config().awaits_init && !context_.config().is_joining() && !is_called();
}

// --- Frames ---

void Forming::stamp(Frame& frame) const {
  VESPER_CHECK(context_.identity().formed() || is_stored_);
  frame.cluster = context_.identity().cluster;
  frame.version = version_;
}

bool Forming::takes_call_for(NodeId member) const {
  const NodeConfig& config = context_.config();
  if (context_.stopped() || member == config.id) return false;
  return !config.is_joining() && (config.auto_replaces || member.value() >= config.cluster_size);
}

bool Forming::is_overheard(const Frame& frame) {
  const NodeConfig& config = context_.config();
  if (frame.cluster == ClusterId()) return false;
  // Only a Form has the plain id of a cluster with a lineage.
  if (config.other_cluster != ClusterId() &&
      (frame.cluster == config.other_cluster || !std::holds_alternative<Form>(frame.body)))
    return true;
  const auto is_formed = [](const auto& identity) { return identity && identity->formed(); };
  const bool has_decided =
      context_.identity().formed() || is_formed(to_write_) || is_formed(in_flight_);
  if (!takes_call_for(frame.to) || has_decided) return false;
  if (config.auto_replaces) {
    yield_to(frame.from);
    return true;
  }
  listen_longer(frame.from);
  context_.ignore(name_of(frame.from) + " calls " + name_of(frame.to) +
                  " at this address, so a cluster exists, and this empty node forms none. " +
                  kRepairOfLostDisk);
  return true;
}

void Forming::yield_to(NodeId caller) {
  context_.stop({ErrorCode::kUnavailable,
                 name_of(caller) +
                     " calls from an existing cluster, in which this empty node has "
                     "another id. Start the node again with the same command: it then "
                     "asks that cluster for its id"});
}

void Forming::on_frame(const Frame& frame) {
  if (const auto* refusal = std::get_if<Refusal>(&frame.body)) return on_refusal(frame, *refusal);
  if (formation_ && frame.cluster != ClusterId()) on_called(frame);
  if (const auto* hello = std::get_if<Hello>(&frame.body)) return on_hello(frame, *hello);
  version_ = std::min(version_, frame.version);
  if (const auto* form = std::get_if<Form>(&frame.body)) return on_form(frame, *form);
  // Only the leader can let this node in, and it may have been added after this node has started.
  const std::vector<NodeId>& known = context_.config().join_by;
  if (!formation_ && std::find(known.begin(), known.end(), frame.from) == known.end())
    later_member_ = frame.from;
}

// The node waits for as long as a cluster's calls go on. The slowest calls are the campaigns of a
// voter and the Hellos of a learner or of a node in doubt.
void Forming::listen_longer(NodeId caller) {
  caller_ = caller;
  was_called_by_later_member_ |= caller.value() >= context_.config().cluster_size;
  const NodeConfig& config = context_.config();
  const std::int64_t election = config.raft.election_timeout_max.nanoseconds() /
                                std::max<std::int64_t>(config.hello_interval.nanoseconds(), 1);
  intervals_to_listen_ = std::max(intervals_to_listen_, 2 * election + kHelloFreshIntervals);
}

// A cluster exists that takes this address for a member. The caller answers a Hello with a Form,
// which may never arrive.
void Forming::on_called(const Frame& frame) {
  const NodeConfig& config = context_.config();
  listen_longer(frame.from);
  version_ = std::min(version_, frame.version);
  if (frame.from.value() < config.cluster_size) return;
  later_member_ = frame.from;
  context_.ignore(
      name_of(frame.from) +
      " calls from an existing cluster, so this empty node forms no cluster. To begin a "
      "new one, stop all nodes of the old one");
}

void Forming::on_hello(const Frame& frame, const Hello& hello) {
  if (frame.cluster != ClusterId()) return;  // a member of an existing cluster forms no new one
  if (!formation_ || hello.cluster_size == 0 || frame.from.value() >= hello.cluster_size) return;
  if (hello.initial_cluster != context_.config().initial_cluster.digest()) {
    return context_.ignore(
        name_of(frame.from) +
        " has another initial cluster or token: give all initial members the same");
  }
  version_ = std::min(version_, frame.version);
  formation_->on_hello(
      context_.now(), {.node = frame.from, .incarnation = frame.incarnation, .heard = hello.heard});
  if (hello.asks_to_bootstrap && hello.heard == context_.identity().incarnation)
    consents_until_ = context_.now() + context_.config().hello_interval * kHelloFreshIntervals;
}

void Forming::on_form(const Frame& frame, const Form& form_message) {
  const NodeConfig& config = context_.config();
  const storage::Identity& identity = context_.identity();
  if (identity.formed()) {
    if (frame.cluster != identity.cluster) {
      context_.ignore(name_of(frame.from) + " belongs to another cluster");
    }
    return;
  }
  if (in_flight_ || to_write_) return;
  if (!config.is_joining() && form_message.founders.size() != config.cluster_size) {
    return context_.ignore(name_of(frame.from) + " belongs to a cluster of " +
                           std::to_string(form_message.founders.size()) + " nodes");
  }
  // A joining node is told only after a committed configuration contains its incarnation.
  const bool is_founder = config.id.value() < form_message.founders.size();
  const Incarnation founder =
      is_founder ? form_message.founders[config.id.value()] : identity.incarnation;
  if (config.auto_replaces && founder != identity.incarnation) return yield_to(frame.from);
  // Members that were restored one by one do not know each other's directories.
  if (founder == Incarnation() && (config.profile.is_named() || !form_message.lineage.empty()))
    return context_.stop(other_directory(config.id, name_of(frame.from) + " says that "));
  if (founder != Incarnation() && founder != identity.incarnation) {
    return context_.stop(
        {ErrorCode::kMismatch,
         "this data directory is empty, but " + name_of(frame.from) +
             " says that the cluster is formed, with another data directory of " +
             name_of(config.id) +
             ": an empty node may have forgotten a vote, so it does not take part. " +
             kRepairOfLostDisk});
  }
  version_ = frame.version;
  form(frame.cluster, form_message, Formed{.told_by = frame.from});
}

void Forming::on_refusal(const Frame& frame, const Refusal& refusal) {
  const NodeConfig& config = context_.config();
  const storage::Identity& identity = context_.identity();
  if (identity.formed()) return;  // Raft starts in this turn, and the sender will answer again
  const bool is_for_this_node =
      refusal.reason == Refusal::Reason::kRemoved || refusal.refused == identity.incarnation;
  if (config.auto_replaces && is_for_this_node) return yield_to(frame.from);
  const std::string says = name_of(frame.from) + " says that ";
  if (refusal.reason == Refusal::Reason::kOtherDirectory) {
    // It may be a late one, for another directory that used this node's id before.
    if (refusal.refused == identity.incarnation)
      return context_.stop(other_directory(config.id, says));
    return context_.ignore("a refusal of another data directory of this node");
  }
  if (!config.profile.is_named()) {
    return context_.stop(
        {ErrorCode::kRemoved, removed(config.id, says).message +
                                  ". If a later member has this address, its data is missing. " +
                                  kRepairOfLostDisk});
  }
  // Not kRemoved, after which a supervisor gives up: the next start looks for its id again.
  context_.stop({ErrorCode::kUnavailable, says + name_of(config.id) +
                                              " was removed from the cluster. Add a member with "
                                              "this node's peer URL, and start it again"});
}

void Forming::verify() const {
  VESPER_CHECK(requested_until_ <= consents_until_);
  VESPER_CHECK(!(is_looking_ && in_flight_));  // a completion must belong to one of them
  for (const auto* next : {&to_write_, &in_flight_}) {
    if (!*next) continue;
    // Other nodes may have heard of the incarnation already.
    VESPER_CHECK((*next)->incarnation == context_.identity().incarnation);
    VESPER_CHECK((*next)->founding_version <= (*next)->format);
    VESPER_CHECK((*next)->formed() != (*next)->founders.empty());
  }
}

}  // namespace vesper::node
