#include "core/node/old_copies/history_guard.h"

#include <algorithm>
#include <array>

#include "core/node/log/stored_state.h"

namespace vesper::node {

namespace {

// A request for a vote names so many TermStarts, which keeps a failover quick on a narrow link. A
// member that returns after a start names all, because old copies may be many leaders behind.
constexpr std::size_t kStartsInFailover = 8;

// What a frame below version 6 says: no entry of the sender's log has an id.
constexpr std::array kWithoutIds{kv::TermStart()};

// The last `count` TermStarts up to the one that covers `index`.
kv::TermStarts starts_up_to(kv::TermStarts all, Index index, std::size_t count) {
  const kv::TermStart* const last = kv::start_covering(all, index);
  if (last == nullptr) return {};
  const auto end = static_cast<std::size_t>(last - all.data()) + 1;
  return all.first(end).last(std::min(count, end));
}

}  // namespace

HistoryGuard::HistoryGuard(const Inputs& inputs, const std::vector<kv::TermStart>& stored)
    : in_(inputs), starts_(in_.machine.terms().starts()) {
  for (const kv::TermStart& each : stored) take(each);
}

// --- This node's log ---

void HistoryGuard::take(const kv::TermStart& start) {
  const raft::Log& log = in_.raft.log();
  if (start.first <= std::max(starts_.back().first, log.base().index)) return;
  if (log.contains({start.term, start.first})) starts_.push_back(start);
}

void HistoryGuard::on_appended(const std::vector<raft::Entry>& entries) {
  const raft::Log& log = in_.raft.log();
  const Index applied = in_.machine.terms().starts().back().first;
  while (starts_.back().first > applied &&
         !log.contains({starts_.back().term, starts_.back().first}))
    starts_.pop_back();
  for (const raft::Entry& entry : entries) {
    if (const auto start = term_start_of(entry)) take(*start);
  }
  const Index oldest = in_.machine.terms().starts().front().first;
  while (starts_.front().first < oldest) starts_.erase(starts_.begin());
}

void HistoryGuard::on_restored() {
  for (const kv::TermStart& each : std::exchange(starts_, in_.machine.terms().starts())) take(each);
}

kv::TermStarts HistoryGuard::starts_for(const raft::Message& message, bool is_failover) const {
  const raft::MessageBody& body = message.body;
  if (const auto* append = std::get_if<raft::AppendRequest>(&body))
    return starts_up_to(starts_, append->previous.index, 1);
  if (const auto* heartbeat = std::get_if<raft::HeartbeatRequest>(&body))
    return starts_up_to(starts_, heartbeat->commit, 1);
  if (const auto* read = std::get_if<raft::ReadIndexReply>(&body))
    return starts_up_to(starts_, read->index, 1);
  if (const auto* piece = std::get_if<raft::SnapshotRequest>(&body)) {
    return starts_up_to(starts_, piece->snapshot.last.index,
                        piece->offset == 0 ? limits::kTermStarts : 1);
  }
  if (is_any_of<raft::PreVoteRequest, raft::VoteRequest>(body))
    return starts_up_to(starts_, in_.raft.log().last_index(),
                        is_failover ? kStartsInFailover : limits::kTermStarts);
  return {};
}

// --- Another node's log ---

// Equal TermStarts at one index imply equal entries before that index, so one comparison is enough.
bool HistoryGuard::contradicts_commit(kv::TermStarts theirs, Index reached) const {
  return kv::differ_at(starts_, theirs, std::min(reached, in_.raft.commit()));
}

// Whether Raft would take another entry of this log for the sender's entry at `position`.
bool HistoryGuard::has_twin(kv::TermStarts theirs, LogPosition position) const {
  return in_.raft.log().contains(position) && kv::differ_at(starts_, theirs, position.index);
}

HistoryGuard::Finding HistoryGuard::check_append(kv::TermStarts theirs,
                                                 const raft::AppendRequest& request) {
  if (contradicts_commit(theirs, request.previous.index) || has_twin(theirs, request.previous))
    return Finding::kFork;
  const Index last = in_.raft.log().last_index();
  if (request.previous.index >= last) return Finding::kFits;
  scratch_.assign(theirs.begin(), theirs.end());
  for (const raft::Entry& entry : request.entries) {
    if (entry.index() > last) break;
    if (const auto start = term_start_of(entry)) scratch_.push_back(*start);
    if (contradicts_commit(scratch_, entry.index()) || has_twin(scratch_, entry.position()))
      return Finding::kFork;
  }
  return Finding::kFits;
}

// If a lone member has other entries than the majority, that member is to stop, and the majority
// is to raise the alarm. With the majority's votes, the member would stop the majority instead.
HistoryGuard::Finding HistoryGuard::check_candidate(NodeId candidate, kv::TermStarts theirs,
                                                    LogPosition last) const {
  if (!contradicts_commit(theirs, last.index)) return Finding::kFits;
  if (in_.raft.is_leader() && in_.raft.configuration().find(candidate) == nullptr)
    return Finding::kForeignStranger;
  return last >= in_.raft.log().last() ? Finding::kForeignCandidate : Finding::kFits;
}

HistoryGuard::Finding HistoryGuard::check(const Frame& frame) {
  const auto& message = std::get<raft::Message>(frame.body);
  const kv::TermStarts theirs =
      frame.version < kVersion6 ? kv::TermStarts(kWithoutIds) : kv::TermStarts(frame.terms);
  const raft::MessageBody& body = message.body;
  if (const auto* vote = std::get_if<raft::VoteRequest>(&body))
    return check_candidate(message.from, theirs, vote->last_log);
  if (const auto* vote = std::get_if<raft::PreVoteRequest>(&body))
    return check_candidate(message.from, theirs, vote->last_log);
  // A leader of an earlier term may lack committed entries, and Raft does not follow that leader.
  if (message.term < in_.raft.term()) return Finding::kFits;
  if (const auto* append = std::get_if<raft::AppendRequest>(&body))
    return check_append(theirs, *append);
  if (const auto* heartbeat = std::get_if<raft::HeartbeatRequest>(&body)) {
    if (contradicts_commit(theirs, heartbeat->commit)) return Finding::kFork;
    const bool is_other = heartbeat->commit <= in_.raft.log().last_index() &&
                          kv::differ_at(starts_, theirs, heartbeat->commit);
    return is_other ? Finding::kLostEntries : Finding::kFits;
  }
  if (const auto* read = std::get_if<raft::ReadIndexReply>(&body))
    return contradicts_commit(theirs, read->index) ? Finding::kFork : Finding::kFits;
  if (const auto* piece = std::get_if<raft::SnapshotRequest>(&body)) {
    const LogPosition last = piece->snapshot.last;
    const bool is_fork = contradicts_commit(theirs, last.index) || has_twin(theirs, last);
    return is_fork ? Finding::kFork : Finding::kFits;
  }
  return Finding::kFits;
}

void HistoryGuard::verify() const {
  const kv::TermStart& applied = in_.machine.terms().starts().back();
  const kv::TermStart* const own = kv::start_covering(starts_, applied.first);
  VESPER_CHECK(own != nullptr && own->is_same(applied));
  VESPER_CHECK(std::ranges::is_sorted(starts_, {}, &kv::TermStart::first));
  const kv::TermStart& last = starts_.back();
  VESPER_CHECK(&last == own || in_.raft.log().contains({last.term, last.first}));
}

}  // namespace vesper::node
