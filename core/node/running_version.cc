// How a running node follows and raises the cluster version (core/FORMATS.md).
//
// The state machine has the version that is applied. The data directory's format is raised earlier:
// before the log stores an entry that raises the version, committed or not. So an older program
// never opens a log with an entry that it would skip.
#include <fmt/format.h>

#include "core/base/hash.h"
#include "core/node/node.h"

namespace vesper::node {

void Running::take(RequestId id, const RaiseVersion& request) {
  if (!may_serve(id)) return;
  if (waiters_.has(Pending::kRaise)) return answers_.add(id, Overloaded());
  const NodeConfig& config = node_.config();
  const Instant now = node_.now();
  waiters_.add(Pending::kRaise, id, now + config.request_timeout);
  const bool is_newest = request.to == 0 || request.to > kNewestVersion.value();
  raise_to_ = is_newest ? kNewestVersion : ClusterVersion(static_cast<std::uint32_t>(request.to));
  // A node leads a term in only one of its runs, so the id is new even after a restart.
  version_poll_.emplace(VersionPoll::Options{.leader = config.id,
                                             .wanted = raise_to_,
                                             .id = mix64(raft_.term().value(), id.value()),
                                             .repeat_interval = config.raft.heartbeat_interval,
                                             .deadline = now + config.request_timeout / 2});
}

void Running::follow_version(Instant now) {
  for (const auto& [to, poll] : std::exchange(version_requests_, {})) {
    node_.send_frame(to, VersionReply{poll, kNewestVersion});
  }
  if (version_poll_) run_version_poll(now);
  if (raft_.is_leader()) append_raise(now);
}

void Running::run_version_poll(Instant now) {
  if (!waiters_.has(Pending::kRaise) || format() >= raise_to_) return version_poll_.reset();
  const std::vector<NodeId> missing = version_poll_->missing(raft_.configuration());
  if (!raft_.is_leader()) {
    waiters_.end(Pending::kRaise, Rejected());
  } else if (missing.empty()) {
    raise_format(raise_to_);
  } else if (version_poll_->is_over(now)) {
    std::string names;
    for (const NodeId id : missing) names += (names.empty() ? "" : ", ") + name_of(id);
    waiters_.end(Pending::kRaise,
                 Impossible{.why = fmt::format("{} did not confirm version {}: start every member "
                                               "with this release, or remove it from the cluster",
                                               names, raise_to_.value())});
  } else if (const auto request = version_poll_->take_request(now)) {
    for (const NodeId id : missing) node_.send_frame(id, *request);
  }
}

// A leader whose directory is ahead of the cluster appends the raise before any other command. So a
// raise goes on after a lost entry, and a migrated cluster leaves version 1 with its first leader.
std::optional<Answer> Running::append_raise(Instant now) {
  if (machine_.version() >= format() || raise_term_ == raft_.term()) return std::nullopt;
  std::vector<std::byte> command;
  kv::encode_raise(format(), command);
  std::optional<Answer> refusal = append(command, now);
  if (!refusal) raise_term_ = raft_.term();
  return refusal;
}

void Running::raise_format(ClusterVersion to) {
  format_ = to;
  raise_term_ = {};  // a leader may raise twice in one term
  wal_.raise_format(to);
}

void Running::raise_format_for(const std::vector<raft::Entry>& entries) {
  if (format() == kNewestVersion) return;
  // A leader's snapshot may have brought a later version.
  ClusterVersion needed = machine_.version();
  for (const raft::Entry& entry : entries) {
    if (entry.kind() != raft::EntryKind::kCommand) continue;
    needed = std::max(needed, kv::raises_to(entry.payload()).value_or(needed));
  }
  if (needed > format()) raise_format(std::min(needed, kNewestVersion));
}

void Running::answer_raise() {
  if (machine_.version() < raise_to_ || !waiters_.has(Pending::kRaise)) return;
  waiters_.end(Pending::kRaise, VersionRaised{machine_.version()});
}

}  // namespace vesper::node
