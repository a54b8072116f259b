#include "core/node/flow/admission.h"

#include "core/node/api/policy.h"

namespace vesper::node {

namespace {

// On a full disk or behind slow commits, new leases and sessions are refused like puts. Clients
// request a lease or a session for each retry of a refused put, and these requests would use up the
// room that is reserved for deletes.
bool adds_lease_or_session(ByteView bytes) {
  const Result<kv::Command> command = kv::decode_command(bytes);
  if (const auto* call = std::get_if<kv::DecodedCall>(&command.value()))
    return std::holds_alternative<kv::Grant>(call->operation.what);
  return std::holds_alternative<kv::RegisterCommand>(command.value());
}

}  // namespace

std::optional<Answer> Admission::admit(Proposal proposal, const Load& load, Instant now) {
  // Before the entry that ends a migration, the command would be applied under older rules.
  if (!in_.machine.is_migrated()) return Rejected();  // the client retries
  if (auto refusal = claim_memory(proposal, load)) return refusal;
  if (auto refusal = claim_disk(proposal)) return refusal;
  return append(proposal, now);
}

std::optional<Answer> Admission::claim_memory(const Proposal& proposal, const Load& load) const {
  // Puts wait while the leader is behind with applying. The leader compacts only what it has
  // applied, so the history of faster followers would otherwise outgrow its limit.
  const bool lags = in_.raft.commit() > in_.applied.plus(load.unapplied) &&
                    (load.room_to_apply == 0 || !in_.raft.has_more_committed());
  if (proposal.has_put && (lags || load.memory.exceeds_buffers(load.unapplied_memory)))
    return Overloaded{Overload::kApply};
  if (proposal.has_put && load.memory.is_tight()) return Overloaded{Overload::kMemory};
  return std::nullopt;
}

std::optional<Answer> Admission::claim_disk(const Proposal& proposal) const {
  using enum DiskBudget::Room;
  DiskBudget& budget = in_.disk_budget;
  const StoreLimits& limits = in_.store_limits;
  const std::size_t bytes = proposal.command.size();
  const std::size_t uncommitted = std::get<raft::Leader>(in_.raft.role()).uncommitted_bytes;
  DiskBudget::Room room = kNone;
  const bool is_full = budget.is_full() || limits.put == 0;
  if (!proposal.has_put && !(is_full && adds_lease_or_session(proposal.command))) {
    room = budget.claim(DiskBudget::Need::kOther, bytes);
  } else if (bytes <= limits.put && !budget.lacks_room_for_keys()) {
    if (uncommitted > 0 && uncommitted + bytes > limits.uncommitted)
      return Overloaded{Overload::kCommit};
    room = budget.claim(DiskBudget::Need::kPut, bytes);
  }
  if (room == kNow) return std::nullopt;
  in_.disk_health.on_refused_by_budget(room);
  return room == kSoon ? Answer(Overloaded{Overload::kDisk}) : Answer(DiskFull());
}

Duration Admission::longest_wait(Instant now) {
  // Proposals of an earlier term may no longer be in the log.
  if (in_.raft.term() != term_) uncommitted_.clear();
  term_ = in_.raft.term();
  uncommitted_.reach(in_.raft.commit());
  return uncommitted_.age(now);
}

std::optional<Answer> Admission::append(Proposal proposal, Instant now) {
  const ByteView command = proposal.command;
  const Duration wait = longest_wait(now);
  // The followers can commit without the leader's disk, so Raft's limit on uncommitted entries does
  // not limit the WAL's backlog.
  if (in_.wal.pending_bytes() > in_.unwritten_bytes_max) return Overloaded{Overload::kDisk};
  if (in_.raft.commit() > in_.applied.plus(limits::kWaitingRequests))
    return Overloaded{Overload::kApply};
  if (proposal.is_urgent && wait > in_.request_timeout * policy::kCommitWaitOfTimeout)
    return Overloaded{Overload::kCommit};
  // The members' write windows do not limit the uncommitted entries: a call that times out frees
  // its place in the window, but its entry stays in the log. A grant that times out even costs a
  // second entry, which ends the unused lease.
  if (!proposal.is_urgent && wait > in_.call_timeout * policy::kCommitWaitOfTimeout &&
      (proposal.has_put || adds_lease_or_session(command)))
    return Overloaded{Overload::kCommit};
  // Puts leave a part of Raft's limit free, so that deletes and the ends of leases overtake them.
  const std::size_t limit = in_.raft.config().uncommitted_bytes_max;
  if (proposal.has_put && std::get<raft::Leader>(in_.raft.role()).uncommitted_bytes >=
                              limit - std::min(limit / 2, limits::kAppendBytes))
    return Overloaded{Overload::kCommit};
  if (!in_.wal.has_room(storage::Wal::Use::kClientWrite, command.size())) {
    in_.disk_health.on_refused_by_log();
    return in_.wal.is_full() ? Answer(DiskFull()) : Answer(Overloaded{Overload::kDisk});
  }
  const auto position = in_.raft.propose(command);
  if (!position.ok()) {
    // A leader that is handing over answers as if there were no leader. The client retries at once
    // and finds the next leader.
    return position.error().code == ErrorCode::kLimit ? Answer(Overloaded{Overload::kCommit})
                                                      : Answer(Rejected());
  }
  in_.wal.promise(command.size());
  uncommitted_.note(position.value().index, now);
  return std::nullopt;
}

void Admission::verify() const {
  if (in_.raft.is_leader() && in_.raft.term() == term_)
    uncommitted_.verify(in_.raft.log().last_index());
}

}  // namespace vesper::node
