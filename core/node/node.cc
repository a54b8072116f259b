#include "core/node/node.h"

#include "core/base/memory_plan.h"
#include "core/node/forming.h"
#include "core/node/running.h"
#include "core/storage/disk_plan.h"

namespace vesper::node {

namespace {

// The log's cache takes at most one part in so many of the memory limit.
constexpr std::uint64_t kLogCacheShare = 64;

// After a membership change, the ip list only gives addresses. Before one, a list of another size
// shows that the operator expects members that the cluster does not have.
Status check_list_size(const NodeConfig& config, const storage::Identity& identity,
                       const raft::Configuration& members) {
  const std::size_t founders = identity.founders.size();
  const bool has_changed = identity.node.value() >= founders ||
                           members.next_id().value() > founders ||
                           members.members().size() != founders;
  if (config.is_joining() || has_changed || founders == config.cluster_size) return {};
  return Error{ErrorCode::kMismatch,
               "the data directory belongs to a cluster of " + std::to_string(founders) +
                   " nodes, the list names " + std::to_string(config.cluster_size) +
                   ". Only vesperctl member changes the members. If this node has missed such a "
                   "change, start it once with its old list, or with --join"};
}

// Until the log has the founders' addresses, a named founder needs the initial cluster.
Status check_founders_known(const NodeConfig& config, const raft::Configuration& members) {
  const auto is_unknown = [&](const raft::Member& each) {
    return each.id != config.id && each.address.empty();
  };
  if (!config.profile.is_named() || !config.is_joining() ||
      std::ranges::none_of(members.members(), is_unknown)) {
    return {};
  }
  return Error{
      ErrorCode::kMismatch,
      "the data directory belongs to " + name_of(config.id) +
          " and has no addresses of the other members. Start it as at first: with the same "
          "initial cluster and token, or with its id and the ip list. Any change of the members "
          "then stores the addresses"};
}

}  // namespace

const char* role_name(Role role) {
  constexpr const char* kNames[] = {"follower", "pre-candidate", "candidate", "leader"};
  return kNames[static_cast<std::size_t>(role)];
}

// --- Start ---

Node::Node(NodeConfig config, Environment environment)
    : config_(std::move(config)),
      context_(std::make_unique<Context>(config_, environment)),
      forming_(std::make_unique<Forming>(*context_)) {
  VESPER_CHECK(config_.cluster_size <= limits::kNodes);
  VESPER_CHECK(config_.is_joining() || config_.id.value() < config_.cluster_size);
  context_->enter(*forming_);
}

Node::~Node() = default;

Status Node::open() {
  VESPER_TRY(refuse_divergence_note(context_->disk()));
  auto stored = storage::read_identity(context_->disk());
  if (!stored.ok()) return stored.error();
  // An earlier start has tried another id, and was not taken. So it has promised nothing.
  if (auto& tried = stored.value(); tried && !tried->formed() && tried->node != config_.id)
    tried.reset();
  const bool has_identity = stored.value().has_value();
  if (has_identity) {
    context_->identity() = std::move(*stored.value());
    VESPER_TRY(check_identity());
  }
  if (!identity().formed()) return forming_->begin(has_identity);
  VESPER_TRY(start_running());
  if (config_.id.value() < identity().founders.size())
    VESPER_TRY(check_founders_known(config_, raft()->configuration()));
  return check_list_size(config_, identity(), raft()->configuration());
}

Status Node::check_identity() const {
  if (identity().node != config_.id) {
    return Error{
        ErrorCode::kMismatch,
        "the data directory belongs to " + name_of(identity().node) + ", this node is " +
            name_of(config_.id) +
            ". Check --data-dir, and whether this machine has another machine's volume, or a copy "
            "of one. Only if that member belongs on this machine, start "
            "the node with the directory's id"};
  }
  return {};
}

Status Node::start_running() {
  const std::uint64_t limit = config_.store.memory_limit;
  storage::WalOptions wal = storage::DiskPlan(context_->disk().measure()).fitted(config_.wal);
  wal.cache_bytes = std::min(wal.cache_bytes, limits::kLogCacheBytes);
  if (limit != 0) wal.cache_bytes = std::min(wal.cache_bytes, limit / kLogCacheShare);
  auto stored = read_stored_state(context_->disk(), identity(),
                                  {.wal = wal,
                                   .snapshots = config_.snapshots,
                                   .sessions = config_.sessions,
                                   .memory_limit = limit},
                                  IfDamaged::kGoOnWithOthers);
  if (!stored.ok()) return stored.error();
  std::vector<std::string> notes = std::move(stored.value().log.notes);
  const bool is_doubt_new = stored.value().log.is_doubt_new;
  running_ = std::make_unique<Running>(*context_, std::move(stored.value()));
  context_->enter(*running_);
  running_->replication().begin(std::move(notes), is_doubt_new);
  return {};
}

// --- Inputs ---

void Node::on_message(const SharedBytes& bytes) {
  if (stopped()) return;
  Frame frame;
  if (const Status decoded = decode_frame(bytes, frame); !decoded.ok()) {
    return context_->ignore(decoded.error().message);
  }
  if (!running_ && forming_->is_overheard(frame)) return;
  if (frame.to != config_.id || frame.from == config_.id) {
    return context_->ignore("a frame from n" + std::to_string(frame.from.value()) + " to n" +
                            std::to_string(frame.to.value()));
  }
  if (!is_of_this_list(frame)) return;
  running_ ? running_->on_frame(frame) : forming_->on_frame(frame);
}

// False: the frame is invalid, or its sender has another ip list. It was ignored.
bool Node::is_of_this_list(const Frame& frame) {
  if (std::holds_alternative<Form>(frame.body) && frame.cluster == ClusterId()) {
    context_->ignore("a Form without a cluster id");
    return false;
  }
  const auto* hello = std::get_if<Hello>(&frame.body);
  const std::size_t founders =
      identity().formed() ? identity().founders.size() : config_.cluster_size;
  if (hello == nullptr || hello->cluster_size == 0 || hello->cluster_size == founders) return true;
  context_->ignore(name_of(frame.from) + " has " + std::to_string(hello->cluster_size) +
                   " nodes in its list, this node has " + std::to_string(founders));
  return false;
}

void Node::on_request(RequestId id, const Request& request) {
  if (is_stranded()) return running_->on_request_while_stranded(id, request);
  if (!running_ && !stopped() && is_any_of<Bootstrap>(request))
    return context_->answers().add(id, forming_->on_bootstrap_request(now()));
  if (!running_ || stopped()) return context_->answers().add(id, Rejected());
  running_->on_request(id, request);
}

void Node::on_disk_done(storage::DiskDone done) {
  if (stopped()) return;
  context_->disk().on_done(done.batch);
  if (!done.status.ok() && (done.status.error().code == ErrorCode::kVanished ||
                            done.status.error().code == ErrorCode::kCovered))
    return on_files_gone(done.status.error());
  if (running_) {
    running_->replication().on_disk_done(std::move(done));
  } else {
    forming_->on_disk_done(done.status);
  }
}

bool Node::has_writes() const {
  if (!running_) return false;
  const kv::Store& store = machine()->store();
  return running_->replication().is_reloading() || view().applied < view().last ||
         store.keys().revision() > 1 || store.lease_count() > 0 || !store.users().users().empty() ||
         !store.users().roles().empty();
}

bool Node::takes_call_for(NodeId member) const {
  if (!running_) return forming_->takes_call_for(member);
  // A sole member always leads, but may have bootstrapped beside the cluster that calls.
  const NodeId next = raft()->configuration().next_id();
  return !stopped() && member != config_.id && member >= next &&
         (!raft()->leader() || next == NodeId(1));
}

void Node::on_files_gone(Error error) {
  context_->stop(std::move(error));
  if (running_) running_->end_requests();
}

void Node::on_pressure(MemoryPressure pressure) {
  if (running_) running_->driver().on_pressure(pressure);
}

// --- The turn ---

void Node::run_turn() {
  const Instant now = context_->now();
  if (!stopped()) {
    if (running_) {
      running_->run_turn(now);
      if (!stopped()) running_->replication().check_state(now);
    } else if (identity().formed()) {
      begin_running(now);
    } else {
      forming_->run_turn(now);
    }
  }
  if (is_stranded()) {
    running_->driver().serve_only_backups(now);
  } else if (stopped() && running_) {
    running_->end_requests();  // it may have stopped in this turn, and this may be its last one
  }
  context_->end_turn(now);
}

// This is still start-up: reading the empty log may block.
void Node::begin_running(Instant now) {
  const Formed how = forming_->how();
  if (const Status started = start_running(); !started.ok()) return context_->stop(started.error());
  context_->emit(how);
  // The other founders may not know yet that the cluster is formed.
  for (std::uint32_t i = 0; i < config_.cluster_size; ++i) {
    if (NodeId(i) != config_.id) running_->replication().tell_formed(NodeId(i));
  }
  running_->run_turn(now);
}

Instant Node::next_deadline() const {
  if (is_stranded()) return running_->driver().next_slice();
  if (stopped()) return Instant::never();
  const Instant own = running_ ? running_->next_deadline() : forming_->next_deadline();
  return std::min(own, context_->outbox().next_deadline());
}

// --- The node's state ---

Instant Node::now() const {
  return context_->now();
}

const storage::Identity& Node::identity() const {
  return context_->identity();
}

const NodeView& Node::view() const {
  return context_->view();
}

bool Node::stopped() const {
  return context_->stopped();
}

const Error& Node::stop_reason() const {
  return context_->stop_reason();
}

bool Node::is_stranded() const {
  return running_ && running_->is_stranded();
}

bool Node::awaits_init() const {
  return !running_ && forming_->awaits_init();
}

bool Node::was_called_by_later_member() const {
  return !identity().formed() && forming_->was_called_by_later_member();
}

const ReasonCounts& Node::reasons() const {
  return context_->reasons();
}

const raft::Raft* Node::raft() const {
  return running_ ? &running_->replication().raft() : nullptr;
}

const kv::StateMachine* Node::machine() const {
  return running_ ? &running_->machine() : nullptr;
}

Result<raft::Log> Node::read_whole_log() const {
  return running_->replication().read_whole_log();
}

NodeCounts Node::counts() const {
  return running_ ? running_->driver().counts() : NodeCounts();
}

ReplacementReport Node::replacements() const {
  return running_ ? running_->replication().replacements() : ReplacementReport();
}

std::vector<NodeId> Node::foreign_callers() const {
  return running_ ? running_->replication().foreign_callers() : std::vector<NodeId>();
}

kv::Revision Node::compaction_horizon() const {
  return running_->driver().compaction_horizon();
}

std::optional<BackupOpened> Node::offered_backup() const {
  return running_ ? running_->driver().offered_backup() : std::nullopt;
}

Versions Node::versions() const {
  if (!running_) return {.format = forming_->version()};
  return {.cluster = machine()->version(), .format = running_->replication().format()};
}

ClusterId Node::frame_cluster() const {
  return running_ ? running_->replication().frame_cluster() : identity().cluster;
}

MemoryUse Node::memory() const {
  if (running_) {
    MemoryUse use = running_->driver().memory();
    running_->replication().add_memory(use);
    return use;
  }
  const std::uint64_t limit = config_.store.memory_limit;
  return {.limit = limit,
          .usable = limit,
          .cluster_limit = limit,
          .keys_max = std::min(config_.store.memory_max, MemoryPlan(limit).keys())};
}

DiskUse Node::disk_use() const {
  return running_ ? running_->replication().disk_use() : DiskUse();
}

}  // namespace vesper::node
