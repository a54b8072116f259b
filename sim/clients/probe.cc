#include "sim/clients/probe.h"

#include <algorithm>

#include "core/node/driver/backups.h"
#include "sim/check/liveness/reach.h"
#include "sim/clients/workload.h"

namespace vesper::sim {

std::optional<std::string> Probe::try_member(NodeId member, bool is_full) {
  constexpr int kTries = 5;
  member_ = member;
  for (const auto part :
       {&Probe::try_keys, &Probe::try_watches, &Probe::try_leases, &Probe::try_elections,
        &Probe::try_users, &Probe::try_maintenance, &Probe::try_members}) {
    for (int tries = 1;; ++tries) {
      const bool works = !is_over_ && (this->*part)();
      if (is_over_) return std::nullopt;
      client_.crash({});
      if (works) break;
      if (last_.error == service::error_of(kv::Failure::kNoSpace)) return std::nullopt;
      if (tries == kTries) return failure_;
      // A backup that an earlier client has abandoned stays open until it times out, and may block
      // the probe's backup. So wait longer before this retry.
      if (part == &Probe::try_maintenance)
        wait(cluster_.world.config().node.raft.waits.of(node::kBackupStalled) / 3,
             [] { return false; });
      wait(election_ * tries, [] { return false; });
    }
    if (!is_full) break;
  }
  cluster_.marks.hit("calls probed at a member");
  return std::nullopt;
}

std::optional<std::string> Probe::try_way_out(NodeId member, std::size_t bytes) {
  constexpr int kTries = 5;
  constexpr std::string_view kAll("\0", 1);
  member_ = member;
  for (int tries = 1; tries <= kTries && !is_over_; ++tries) {
    if (execute({kv::Delete{{kAll, kAll}}})) {
      // Ignore the result: the compaction fails if the leader has already compacted that far.
      execute({kv::Compact{last_.as<service::Executed>()->outcome->revision}});
      if (execute({kv::Put{"s/probe", unique_value(cluster_) + std::string(bytes, '.')}}))
        return std::nullopt;
    }
    client_.crash({});
    wait(election_ * tries, [] { return false; });
  }
  return is_over_ ? std::nullopt : std::optional(failure_);
}

bool Probe::wait(Duration most, const std::function<bool()>& is_done) {
  const Instant end = cluster_.world.now() + most;
  while (!is_over_ && !is_done() && cluster_.world.next_at() <= end) is_over_ = !step_();
  return !is_over_ && is_done();
}

Probe::SharedPending Probe::open(const service::Request& request) {
  auto pending = std::make_shared<Pending>();
  pending->name = describe(request);
  pending->id = client_.call(
      request,
      {.member = member_, .on_reply = [pending](const service::Reply&) { ++pending->replies; }},
      [pending](const Response& response) { pending->response = response; });
  return pending;
}

bool Probe::has_replies(const SharedPending& pending, int count) {
  wait(patience_, [&] { return pending->replies >= count || pending->response; });
  last_call_ = pending->id;
  last_ = pending->response.value_or(Response());
  failure_ = pending->name +
             (last_.error ? " ends with \"" + last_.error->message + '"' : " lacks a reply");
  return !is_over_ && pending->replies >= count;
}

bool Probe::succeeds(const SharedPending& pending) {
  has_replies(pending, INT32_MAX);
  return !is_over_ && pending->response && !last_.error;
}

bool Probe::grant(kv::LeaseId& lease) {
  if (!call(service::GrantLease{0, 600})) return false;
  lease = last_.part<kv::Granted>()->lease;
  return true;
}

// --- The calls. The checkers in sim/check/service verify the contents of the replies ---

bool Probe::try_keys() {
  return execute({kv::Put{"s/probe", unique_value(cluster_)}}) &&
         execute({kv::Range{{"s/probe", {}}}});
}

bool Probe::try_watches() {
  const SharedPending stream = open(service::OpenWatchStream());
  client_.send(stream->id, service::CreateWatch{.key = "s/probe", .id = 1});
  if (!has_replies(stream, 1) || !try_keys() || !has_replies(stream, 2)) return false;
  client_.send(stream->id, service::RequestProgress());
  client_.send(stream->id, service::CancelWatch{1});
  // Check that the node rejects a request that names a watch stream which does not exist.
  const RequestId none(UINT64_MAX);
  const node::Request strays[] = {node::Watch{none}, node::Unwatch{none}, node::Poll{none},
                                  node::WantProgress{none}, node::CloseStream{none}};
  return has_replies(stream, 4) && call(service::AskNode{strays[stream->id % std::size(strays)]}) &&
         is_any_of<node::Rejected>(*last_.as<node::Answer>());
}

bool Probe::try_leases() {
  kv::LeaseId lease = 0;
  if (!grant(lease)) return false;
  const SharedPending stream = open(service::OpenKeepAliveStream());
  for (int i = 0; i < 3; ++i) client_.send(stream->id, service::RenewLease{lease});
  client_.half_close(stream->id);
  return succeeds(stream) && call(service::GetLease{lease, true}) && call(service::ListLeases()) &&
         execute({kv::Revoke{lease}});
}

bool Probe::try_elections() {
  const std::string name = "s/probe" + unique_value(cluster_);
  if (!call(service::Campaign{name, 0, unique_value(cluster_)})) return false;
  const service::Elected first = *last_.as<service::Elected>();
  const SharedPending observer = open(service::GetLeader{name, true});
  const SharedPending waiter = open(service::Campaign{name, 0, unique_value(cluster_), true});
  return has_replies(observer, 1) && call(service::GetLeader{name}) &&
         call(service::Proclaim{first.key, first.created, unique_value(cluster_)}) &&
         has_replies(observer, 2) && call(service::Resign{first.key, first.created}) &&
         succeeds(waiter) && has_replies(observer, 3) &&
         call(service::Unlock{waiter->response->as<service::Locked>()->key});
}

bool Probe::try_users() {
  const std::string user = "probe" + unique_value(cluster_);
  const SharedPending other = open(service::SetPassword{user + "b", "another"});
  return call(service::SetPassword{user, "secret"}) && succeeds(other) &&
         call(service::GetRules()) &&
         (!last_.as<service::AuthStatus>()->is_enabled ||
          !cluster_.spec.accepts_passwords(member_) ||
          call(service::Authenticate{{user, "secret"}})) &&
         execute({kv::ChangeRules{kv::DropUser{user}}});
}

bool Probe::try_maintenance() {
  using namespace service;
  const bool has_room = cluster_.spec.stream_bytes.value() >= 4 * limits::kSnapshotChunkBytes;
  return call(CheckHealth()) && call(GetServing()) && call(GetStatus()) && call(ManageAlarms()) &&
         call(Defragment()) && call(AskNode{node::Get{"s/probe", true}}) &&
         is_any_of<node::Got>(*last_.as<node::Answer>()) &&
         (!has_room || (call(HashKeys()) && call(SaveSnapshot())));
}

// If the probed member is the leader, tries a leadership transfer. Otherwise tries to change the
// address of another follower. Either call is made only if there are at least three voters, and
// each of the other voters is running and knows a leader.
bool Probe::try_members() {
  const World& world = cluster_.world;
  if (!call(service::ListMembers{true})) return false;
  std::vector<NodeId> others;
  for (const raft::Member& each : world.members().members()) {
    if (each.id == member_ || each.standing == raft::Standing::kLearner) continue;
    if (!world.is_up(each.id) || world.is_paused(each.id) || world.has_stopped(each.id) ||
        !world.view(each.id).leader)
      return true;
    others.push_back(each.id);
  }
  std::vector<NodeId> voters = others;
  if (world.members().is_voter(member_)) voters.push_back(member_);
  if (voters.size() < 3) return true;
  // An earlier probe may have moved the leadership to a member with a broken link.
  const std::optional<NodeId> leader = world.leader();
  const auto is_reached = [&](NodeId id) { return !leader || must_cooperate(world, *leader, id); };
  if (leader == member_)
    return !is_reached(others.front()) || call(service::MoveLeader{others.front()});
  const NodeId moved = others[leader == others[0] ? 1 : 0];
  const auto staying =
      std::ranges::count_if(voters, [&](NodeId id) { return id != moved && is_reached(id); });
  return 2 * staying <= std::ssize(voters) ||
         call(service::UpdateMember{moved, "moved" + unique_value(cluster_)});
}

}  // namespace vesper::sim
