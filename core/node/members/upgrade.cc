#include "core/node/members/upgrade.h"

#include <fmt/format.h>

#include "core/base/hash.h"
#include "core/node/api/policy.h"

namespace vesper::node {

void Upgrade::take(RequestId id, const RaiseVersion& request, Instant now) {
  in_.waiters.add(Pending::kRaise, id, now + in_.request_timeout);
  const bool is_highest = request.to == 0 || request.to > in_.highest.value();
  raise_to_ = is_highest ? in_.highest : ClusterVersion(static_cast<std::uint32_t>(request.to));
  // A node never leads the same term again after a restart, so the term makes the poll's id unique.
  poll_ = Poll{.id = mix64(in_.raft.term().value(), id.value()),
               .deadline = now + in_.request_timeout / 2,
               .confirmed = {in_.raft.id()}};
}

void Upgrade::on_reply(NodeId from, const VersionReply& reply) {
  if (poll_ && reply.poll == poll_->id && reply.highest >= raise_to_) poll_->confirmed.insert(from);
}

void Upgrade::run_turn(Instant now) {
  for (const auto& [to, poll] : std::exchange(asked_, {})) {
    in_.peers.send_frame(to, VersionReply{poll, in_.highest});
  }
  if (poll_) run_poll(now);
  if (in_.raft.is_leader()) append_raise(now);
  // A candidate always has a turn before it leads, in which it stores its own vote.
  if (std::holds_alternative<raft::Candidate>(in_.raft.role()) && format() >= kVersion6) {
    in_.raft.set_noop_payload(raise_command(now));
    noop_version_ = format();
  }
}

// The time is a part of the id, because two copies of a running virtual machine draw the same
// random numbers.
std::vector<std::byte> Upgrade::raise_command(Instant now) const {
  const Duration date = std::max(now - Instant() + in_.clock_origin, Duration());
  auto time = static_cast<std::uint64_t>(date.nanoseconds() / 1'000);
  const std::uint64_t id = mix64(in_.random, time) | 1;
  if (in_.machine.terms().awaits_new_revision())
    time = kv::time_of_restore(in_.machine.store().keys().revision(), date);
  std::vector<std::byte> command;
  kv::encode_raise({.to = format(), .id = id, .time = time}, command);
  return command;
}

void Upgrade::run_poll(Instant now) {
  if (!in_.waiters.has(Pending::kRaise) || format() >= raise_to_) return poll_.reset();
  std::vector<NodeId> missing;
  for (const raft::Member& member : in_.raft.configuration().members()) {
    if (!poll_->confirmed.contains(member.id)) missing.push_back(member.id);
  }
  if (!in_.raft.is_leader()) {
    in_.waiters.end(Pending::kRaise, Rejected());
  } else if (missing.empty()) {
    raise_format(raise_to_);
  } else if (now >= poll_->deadline) {
    std::string names;
    for (const NodeId id : missing) names += (names.empty() ? "" : ", ") + name_of(id);
    in_.waiters.end(
        Pending::kRaise,
        Impossible{.why = fmt::format("{} did not confirm version {}: start every member "
                                      "with this release, or remove it from the cluster",
                                      names, raise_to_.value())});
  } else if (now >= poll_->repeat_at) {
    poll_->repeat_at = now + policy::kMemberRepeat.in(in_.raft.config());
    for (const NodeId id : missing) in_.peers.send_frame(id, VersionRequest{poll_->id});
  }
}

// If the format of the leader's data directory is newer than the cluster version, the leader
// appends an entry that raises the version. A raise or a migration therefore continues even if an
// earlier such entry was lost. The entry may use the WAL's reserve, because a cluster serves no
// client until its migration has ended.
void Upgrade::append_raise(Instant now) {
  if (std::max(in_.machine.version(), noop_version_) >= format()) return;
  if (raise_term_ == in_.raft.term()) return;
  const std::vector<std::byte> command = raise_command(now);
  if (!in_.wal.has_room(storage::Wal::Use::kProtocolEntry, command.size())) return;
  if (!in_.raft.propose(command).ok()) return;
  in_.wal.promise(command.size());
  raise_term_ = in_.raft.term();
}

void Upgrade::raise_format(ClusterVersion to) {
  format_ = to;
  raise_term_ = {};  // a leader may raise the version twice in one term
  in_.wal.raise_format(to);
}

void Upgrade::raise_format_for(const std::vector<raft::Entry>& entries) {
  if (format() == kNewestVersion) return;
  // A leader's snapshot may have brought a later version.
  ClusterVersion needed = in_.machine.version();
  for (const raft::Entry& entry : entries) {
    if (!entry.has_command()) continue;
    needed = std::max(needed, kv::raises_to(entry.payload()).value_or(needed));
  }
  if (needed > format()) raise_format(std::min(needed, kNewestVersion));
}

void Upgrade::answer_raise() {
  if (in_.machine.version() < raise_to_ || !in_.waiters.has(Pending::kRaise)) return;
  in_.waiters.end(Pending::kRaise, VersionRaised{in_.machine.version()});
}

void Upgrade::verify() const {
  VESPER_CHECK(in_.wal.format_version() <= format_ && format_ <= kNewestVersion);
  VESPER_CHECK(raise_term_ <= in_.raft.term());
  VESPER_CHECK(!poll_ || (poll_->confirmed.contains(in_.raft.id()) && raise_to_ <= in_.highest));
}

}  // namespace vesper::node
