#include "sim/check/liveness/load.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/node/api/disk_use.h"
#include "core/raft/raft.h"
#include "core/store/command.h"
#include "sim/check/liveness/reach.h"
#include "sim/world/world.h"

namespace vesper::sim {

namespace {

std::int64_t whole_ms(Duration time) {
  return time.nanoseconds() / 1'000'000;
}

bool is_running(const World& world, NodeId node) {
  return world.is_up(node) && !world.has_stopped(node) && world.node(node).raft() != nullptr;
}

// A member that is down does not count as a fault here, because the others still form a quorum.
bool has_lasting_fault(const World& world) {
  for (const raft::Member& each : world.members().members()) {
    if (!is_running(world, each.id)) continue;
    const node::NodeView& view = world.view(each.id);
    if (world.is_paused(each.id) || view.disk_full || view.doubt) return true;
    for (const raft::Member& other : world.members().members()) {
      if (reach_between(world, each.id, other.id) != Reach::kClear) return true;
    }
  }
  return false;
}

std::uint64_t snapshot_bytes_on(const SimDisk& disk) {
  std::uint64_t bytes = 0;
  for (const storage::FileInfo& file : disk.files()) {
    if (file.name.starts_with("snapshot")) bytes = std::max(bytes, file.size);
  }
  return bytes;
}

}  // namespace

void LoadChecker::excuse(Instant at) {
  excused_at_ = at;
  renewals_.clear();
  kept_.clear();
  races_.clear();
  pieces_.clear();
}

// Whether the last fault is too old to explain an election. A leader needs up to two election
// timeouts to notice that it has lost its quorum.
bool LoadChecker::is_settled(Instant at) const {
  return at - excused_at_ > config_.node.raft.election_timeout_max * 2;
}

void LoadChecker::observe(const World& world, Instant undisturbed_since) {
  const Instant now = world.now();
  if (undisturbed_since > excused_at_) excuse(undisturbed_since);
  if (now < next_look_ && (!leadership_ || world.leader() == leadership_->leader)) return;
  next_look_ = now + config_.node.raft.heartbeat_interval;
  violations_.set_now(now);
  if (has_lasting_fault(world)) excuse(now);
  watch_leader(world);
  if (excused_at_ == now) return;
  newest_snapshot_ = world.view(leadership_->leader).snapshot;
  snapshot_bytes_ = snapshot_bytes_on(world.disk(leadership_->leader));
  // A leader sends nothing to a member whose removal it has appended.
  const raft::Configuration& in_force = world.node(leadership_->leader).raft()->configuration();
  for (const raft::Member& each : world.members().members()) {
    if (each.id != leadership_->leader && is_running(world, each.id) &&
        in_force.find(each.id) != nullptr)
      watch_member(world, each.id);
  }
}

// --- The leader ---

void LoadChecker::watch_leader(const World& world) {
  const Instant now = world.now();
  const std::optional<Leadership> before = std::exchange(leadership_, std::nullopt);
  if (const auto leader = world.leader())
    leadership_ = {*leader, world.node(*leader).raft()->term()};
  const std::uint64_t waits = world.counts().queued + world.counts().late_turns;
  const bool is_loaded = std::exchange(waits_, waits) != waits;
  if (leadership_ && leadership_ == before) {
    if (is_loaded && is_settled(now)) marks_.hit("leader kept under load");
    return;
  }
  excuse(now);
}

void LoadChecker::on_node_event(Instant at, const node::NodeEvent& event) {
  if (node::is_any_of<node::HandsOver, node::DiskIsFull>(event.body) ||
      (node::is_any_of<node::MembersInForce>(event.body) && event.view.role == node::Role::kLeader))
    excuse(at);
}

// --- Leases ---

void LoadChecker::on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                               OperationId /*operation*/) {
  const auto* asked = std::get_if<node::KeepAlive>(&request);
  if (!checks_leases_ || asked == nullptr || !asked->renews || !leadership_ || !is_settled(at))
    return;
  if (node != leadership_->leader && !races_.contains(node)) return;  // the node is not a member
  renewals_[id] = {asked->lease, at};
  const auto found = kept_.find(asked->lease);
  if (found == kept_.end()) return;
  Kept& kept = found->second;
  if (at - kept.renewed_at > kept.gap_max) return;
  // etcd's client gives a lease up after one TTL (2 * gap_max) without an answer. Slow machines are
  // allowed more time, because a renewal may wait three times for the log to be applied: once for
  // the previous batch of renewals, once for the leadership check in progress, and once for the
  // renewal's own leadership check.
  if (at - kept.answered_at >
      std::max(kept.gap_max * 2, kept.gap_max + Capacity(config_).time_to_apply() * 3)) {
    violations_.set_now(at);
    violations_.report(
        "load-lease",
        fmt::format("no renewal of lease {} has been answered for {} ms, without a fault",
                    asked->lease, whole_ms(at - kept.answered_at)),
        {.nodes = {node}, .witnesses = {{kept.renewal, "gets no time"}}});
  }
  kept.renewed_at = at;
  kept.renewal = id;
}

void LoadChecker::on_request_answered(Instant at, NodeId /*node*/, RequestId id,
                                      const node::Answer& answer) {
  const auto renewal = renewals_.extract(id);
  const auto* time = std::get_if<node::LeaseTime>(&answer);
  if (!renewal || time == nullptr) return;
  // Renewals must arrive within half of the TTL. The other half is allowed for reaching the leader.
  const Duration half = Duration::seconds(time->granted) / 2;
  if (half < config_.node.raft.election_timeout_min) return;
  Kept& kept = kept_[renewal.mapped().lease];
  if (kept.renewed_at < renewal.mapped().at) kept = {half, renewal.mapped().at, id};
  kept.answered_at = at;
}

void LoadChecker::on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                             const node::Applied& /*applied*/) {
  if (entry.index() != last_applied().next()) return;
  bytes_up_to_.push_back(bytes_up_to_.back() + entry.payload().size());
  if (!checks_leases_ || entry.kind() != raft::EntryKind::kCommand || !kv::is_call(entry.payload()))
    return;
  const Result<kv::Command> command = kv::decode_command(entry.payload());
  const auto* call = command.ok() ? std::get_if<kv::DecodedCall>(&command.value()) : nullptr;
  const auto* revoke = call != nullptr ? std::get_if<kv::Revoke>(&call->operation.what) : nullptr;
  if (revoke == nullptr) return;
  std::erase_if(renewals_, [&](const auto& each) { return each.second.lease == revoke->lease; });
  const auto ended = kept_.extract(revoke->lease);
  if (!ended || call->call.origin || at - ended.mapped().renewed_at > ended.mapped().gap_max)
    return;
  violations_.set_now(at);
  violations_.report(
      "load-lease",
      fmt::format(
          "lease {} expires without a fault, although members got a renewal at least every {} ms",
          revoke->lease, whole_ms(ended.mapped().gap_max)),
      {.nodes = {view.id},
       .entries = {entry.index()},
       .witnesses = {{entry.index(), "ends the lease"},
                     {ended.mapped().renewal, "is its last renewal"}}});
}

// --- Catching up ---

// A member can learn of a commit before its own disk has the entries, and must still write them.
static Index durable_commit(const World& world, NodeId member) {
  const node::NodeView& view = world.view(member);
  return std::min(view.commit, view.durable);
}

LogAmount LoadChecker::between(Index from, Index to) const {
  const auto place = [&](Index index) {
    return static_cast<std::size_t>(std::clamp(index, first_, last_applied()).value() -
                                    first_.value());
  };
  return {place(to) - place(from), bytes_up_to_[place(to)] - bytes_up_to_[place(from)]};
}

// Always allows time for a snapshot, because the leader may discard entries that the member needs.
LoadChecker::Race LoadChecker::begin_race(const World& world, NodeId member) {
  const NodeId leader = leadership_->leader;
  const Index base = world.view(leader).base;
  return {.began = world.now(),
          .from = std::max(durable_commit(world, member), base),
          .ahead = Capacity(config_, leader, member).time_for_snapshot(snapshot_bytes_) +
                   world.backlog(leader, member),
          .busy = busy_[leader] + busy_[member],
          .needs_snapshot = world.view(member).last < base};
}

void LoadChecker::watch_member(const World& world, NodeId member) {
  if (!races_.contains(member)) races_[member] = begin_race(world, member);
  if (!checks_catch_up_) return;
  Race& race = races_[member];
  const Instant now = world.now();
  const NodeId leader = leadership_->leader;
  if (race.due == Instant::never()) {
    const Capacity capacity(config_, leader, member);
    const Index last = last_applied();
    const Duration needed = race.ahead + (busy_[leader] + busy_[member] - race.busy) / 2 +
                            capacity.time_for(between(race.from, last));
    if (now - race.began < needed * 2) return;
    race.goal = last;
    // Allow time for the leader to notice what the member lacks. The first chunk of a snapshot may
    // be lost, and the scenario may have lengthened the timeout that detects the loss.
    const raft::RaftConfig& times = config_.node.raft;
    const Duration loss_check = times.waits.of(WaitKind::kLossCheck, times.election_timeout_max);
    race.due = now + std::max(times.election_timeout_max, loss_check) + capacity.round_trip() * 4;
  }
  const Index reached = durable_commit(world, member);
  // On a disk of limited size, a node discards entries that a lagging member needs, rather than
  // refuse the writes of clients (apps/manual/operate/size.md).
  const auto is_outgrown = [&](NodeId id) {
    const node::DiskUse use = world.node(id).disk_use();
    return use.capacity != 0 &&
           2 * between(race.from, Index(UINT64_MAX)).framed_bytes() > use.log_max;
  };
  // The entry `race.goal` may arrive late, because it shares a message with later entries.
  const auto time_for_batch = [&] {
    const std::uint64_t later =
        between(race.goal, Index(UINT64_MAX)).bytes +
        std::get<raft::Leader>(world.node(leader).raft()->role()).uncommitted_bytes;
    return Capacity(config_, leader, member)
        .time_for({1, std::min<std::uint64_t>(later, config_.node.raft.append_bytes_max)});
  };
  // A member learns of commits from its leader. A new leader may not know that `race.goal` is
  // committed until a quorum has its whole log.
  if (reached >= std::min(race.goal, world.view(leader).commit)) {
    if (race.needs_snapshot) marks_.hit("member caught up over a slow link");
    race = begin_race(world, member);
  } else if (is_outgrown(member) || is_outgrown(leader)) {
    // The reference transfer (see Race) would need another snapshot too.
    race = begin_race(world, member);
  } else if (now > race.due && now > race.due + time_for_batch()) {
    violations_.report("catch-up",
                       fmt::format("{} has reached entry {} after {} ms, but half of its link's "
                                   "speed would have brought it to {}",
                                   name_of(member), reached.value(), whole_ms(now - race.began),
                                   race.goal.value()),
                       {.nodes = {member, leader}});
  }
}

// Checks that a member needs only one snapshot. The leader must keep the entries between the
// snapshot that it sends and its own newest snapshot. The leader is exempt if its disk has a
// limited size, or if these entries exceed SnapshotOptions::bytes or twice the size of its
// snapshot.
void LoadChecker::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  // Right after a fault, the leader may still consider the member unreachable.
  if (!checks_catch_up_ || ready.chunks_received.empty() || !races_.contains(view.id) ||
      at - excused_at_ < config_.node.raft.election_timeout_min)
    return;
  const LogPosition last = ready.chunks_received.back().snapshot.last;
  const Piece before = pieces_[view.id];
  if (last.index < std::max(before.snapshot, races_[view.id].from)) return;  // a stale chunk
  pieces_[view.id] = {last.index, newest_snapshot_};
  const bool is_abandoned = view.commit < before.snapshot;
  if (last.index == before.snapshot || (!is_abandoned && last.index > before.newest)) return;
  const std::uint64_t needed =
      between(before.snapshot, std::max(last.index, newest_snapshot_)).framed_bytes();
  const bool has_size =
      own_or(config_.disks, leadership_->leader, config_.disk).size.value() != Size();
  if (has_size ||
      needed > std::min<std::uint64_t>(config_.node.snapshots.bytes, 2 * snapshot_bytes_))
    return;
  violations_.set_now(at);
  violations_.report(
      "catch-up",
      fmt::format("{} needs a second snapshot, because {} has not kept the entries {} to {}",
                  name_of(view.id), name_of(leadership_->leader), before.snapshot.next().value(),
                  last.index.value()),
      {.nodes = {view.id, leadership_->leader}});
}

}  // namespace vesper::sim
