#include "core/node/flow/appender.h"

namespace vesper::node {

Duration Appender::longest_wait(Instant now) {
  // Proposals of an earlier term may no longer be in the log.
  if (in_.raft.term() != term_) waiting_.clear();
  term_ = in_.raft.term();
  while (!waiting_.empty() && waiting_.front().last <= in_.raft.commit()) waiting_.pop_front();
  return waiting_.empty() ? Duration() : now - waiting_.front().since;
}

std::optional<Answer> Appender::append(Proposal proposal, Instant now) {
  const ByteView command = proposal.command;
  // A new proposal would wait at least as long. With a longer queue, the leader would commit all
  // proposals and answer none in time, and the clients' retries would keep the queue full.
  const Duration wait = longest_wait(now);
  // The others may commit without this node's disk, so Raft's own limit is not enough here.
  if (in_.wal.pending_bytes() > in_.unwritten_bytes_max) return Overloaded{Overload::kDisk};
  if (in_.raft.commit() > in_.applied.plus(limits::kWaitingRequests))
    return Overloaded{Overload::kApply};
  if (proposal.is_urgent && wait > in_.request_timeout * 3 / 4)
    return Overloaded{Overload::kCommit};
  // A call that has timed out leaves its member's window, but not the log.
  if (proposal.has_put && !proposal.is_urgent && wait > in_.call_timeout * 3 / 4)
    return Overloaded{Overload::kCommit};
  if (!in_.wal.has_room(storage::Wal::Use::kClientWrite, command.size())) {
    return in_.disk_health.refuse_write();
  }
  const auto position = in_.raft.propose(command);
  if (!position.ok()) {
    // A leader that is handing over answers as if there were no leader. The client retries at once
    // and finds the next one.
    return position.error().code == ErrorCode::kLimit ? Answer(Overloaded{Overload::kCommit})
                                                      : Answer(Rejected());
  }
  in_.wal.promise(command.size());
  if (waiting_.empty() || waiting_.back().since != now) waiting_.push_back({.since = now});
  waiting_.back().last = position.value().index;
  return std::nullopt;
}

}  // namespace vesper::node
