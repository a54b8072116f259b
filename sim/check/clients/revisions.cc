#include "sim/check/clients/revisions.h"

#include <fmt/format.h>

#include "sim/service/call.h"

namespace vesper::sim {

namespace {

// Names the kind of reply, for the text of a violation. Returns an empty name if the reply's
// revision says nothing about the member's present state.
std::string_view state_shown_by(const service::ReplyBody& body) {
  if (is_any_of<service::Executed>(body)) return "the reply to an operation";
  if (is_any_of<service::WatchCreated>(body)) return "a new watcher";
  if (is_any_of<service::WatchProgress>(body)) return "a progress notice";
  if (is_any_of<service::MemberStatus>(body)) return "its status";
  if (is_any_of<service::KeysHash>(body)) return "the hash of its keys";
  return {};
}

}  // namespace

void RevisionChecker::on_start(Instant /*at*/, NodeId node, std::uint64_t /*life*/) {
  Directory& directory = members_[node.value()];
  directory.before_start = directory.highest;
  directory.saved.clear();
}

void RevisionChecker::on_directory(const node::NodeView& view) {
  Directory& directory = members_[view.id.value()];
  if (directory.cluster == view.cluster && directory.incarnation == view.incarnation) return;
  const bool is_same_disk =
      directory.incarnation == Incarnation() || directory.incarnation == view.incarnation;
  directory = {view.cluster, view.incarnation, is_same_disk && directory.is_damaged};
}

void RevisionChecker::remember(NodeId member, const Shown& shown) {
  Shown& highest = members_[member.value()].highest;
  if (shown.revision > highest.revision) highest = shown;
}

void RevisionChecker::on_shown(Instant at, NodeId member, kv::Revision revision,
                               std::string_view what, const OperationRef& operation) {
  remember(member, {revision, operation});
  const Directory& directory = members_[member.value()];
  const Shown& earlier = directory.before_start;
  if (revision >= earlier.revision || directory.is_damaged || is_any_altered_) return;
  violations_.set_now(at);
  violations_.report("revision-goes-back",
                     fmt::format("{} shows revision {} in {}, and has shown {} before its restart",
                                 name_of(member), revision, what, earlier.revision),
                     {.nodes = {member},
                      .witnesses = {{operation, "gets the older state"},
                                    {earlier.operation, "got the newer one"}}});
}

void RevisionChecker::on_reply(Instant at, const Attempt& attempt, const service::Reply& reply) {
  const CallRef call{attempt.call->id};
  if (const std::string_view what = state_shown_by(reply.body); !what.empty()) {
    on_shown(at, attempt.member, reply.revision, what, call);
  } else if (is_any_of<service::WatchEvents>(reply.body)) {
    // The revision is recorded but not checked, because a watcher may ask for old events.
    remember(attempt.member, {reply.revision, call});
  } else if (is_any_of<service::SnapshotPart>(reply.body)) {
    on_snapshot_part(at, attempt, reply);
  }
}

// Checks the revision of a completely downloaded snapshot. An invalid file is ignored here, because
// another checker reports it.
void RevisionChecker::on_snapshot_part(Instant at, const Attempt& attempt,
                                       const service::Reply& reply) {
  const auto& part = std::get<service::SnapshotPart>(reply.body);
  Directory& directory = members_[attempt.member.value()];
  if (part.left + part.bytes.size() == part.total)
    directory.saved.try_emplace(attempt.id, part.total, directory.cluster, sessions_);
  const auto found = directory.saved.find(attempt.id);
  if (found == directory.saved.end()) return;
  node::SnapshotLoader& file = found->second;
  const bool is_valid = file.feed(part.bytes.view()).ok();
  if (is_valid && !file.is_complete()) return;
  if (is_valid) {
    on_shown(at, attempt.member, file.machine().store().keys().revision(), "a saved snapshot",
             CallRef{attempt.call->id});
  }
  directory.saved.erase(found);
}

}  // namespace vesper::sim
