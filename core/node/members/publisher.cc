#include "core/node/members/publisher.h"

#include "core/node/api/policy.h"
#include "core/raft/raft.h"

namespace vesper::node {

void Publisher::on_publish(NodeId from, Incarnation incarnation, const raft::Profile& profile) {
  if (in_.raft.is_leader()) waiting_[from] = {incarnation, profile};
}

bool Publisher::is_published() const {
  const raft::Member* const own = in_.raft.configuration().find(in_.raft.id());
  return own == nullptr || own->profile == in_.profile;
}

void Publisher::tell_leader(Instant now) {
  if (in_.raft.is_leader()) return;
  if (!waiting_.empty()) waiting_.clear();
  if (now < tell_at_ || !in_.raft.leader() || is_published()) return;
  tell_at_ = now + policy::kMemberRepeat.in(in_.raft.config());
  in_.peers.send_frame(*in_.raft.leader(), Publish{in_.profile});
}

void Publisher::append(Instant now) {
  if (!is_published()) on_publish(in_.raft.id(), in_.identity.incarnation, in_.profile);
  if (waiting_.empty() || !in_.raft.may_change_members().ok()) return;
  raft::Configuration next = in_.raft.configuration();
  name_initial_members(next);
  for (const auto& [id, told] : std::exchange(waiting_, {}))
    next.publish(id, told.incarnation, told.profile);
  if (next == in_.raft.configuration()) return;
  VESPER_CHECK(next.members().size() == in_.raft.configuration().members().size());
  const auto begun = in_.raft.propose_configuration(now, std::move(next));
  VESPER_CHECK(begun.ok());
}

void Publisher::name_initial_members(raft::Configuration& members) const {
  const std::vector<InitialMember>& initial = in_.initial_cluster.members();
  for (std::uint32_t id = 0; id < initial.size(); ++id)
    members.name_founder(NodeId(id), initial[id].name, initial[id].peer_urls);
}

raft::Configuration Publisher::completed(raft::Configuration members) const {
  name_initial_members(members);
  if (in_.profile.is_named()) members.publish(in_.raft.id(), in_.identity.incarnation, in_.profile);
  return members;
}

}  // namespace vesper::node
