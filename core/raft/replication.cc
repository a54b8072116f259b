// Log replication: the leader's appends and their pacing, the follower's consistency check, the
// hint that finds where two logs diverge, and the commit index.
#include "core/raft/raft.h"

namespace vesper::raft {

Result<LogPosition> Raft::propose(ByteView payload) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return Error{ErrorCode::kUnavailable, "this node is not the leader"};
  // Dissertation section 3.10: "the prior leader stops accepting new client requests".
  if (leader->transfer) return Error{ErrorCode::kUnavailable, "leadership is being handed over"};
  if (payload.size() > limits::kEntryPayloadBytes) {
    return Error{ErrorCode::kLimit, "the command is too long for an entry"};
  }
  // A leader that is not a voter appends nothing after the configuration that removes it, or, if it
  // is a learner, after its first entry. So a node that helps to commit that entry has the whole
  // log and can take over at once (continue_membership).
  if (!configuration().is_voter(config_.id)) {
    return Error{ErrorCode::kUnavailable, "this leader is not a voter and is about to hand over"};
  }
  // The proposal's own size does not count, so the limit may be exceeded by one entry. Otherwise a
  // stream of short proposals would starve a long one.
  if (leader->uncommitted_bytes >= config_.uncommitted_bytes_max) {
    return Error{ErrorCode::kLimit, "too many bytes wait to be committed"};
  }
  Entry entry = Entry::make({term(), log_.last_index().next()}, EntryKind::kCommand, payload);
  const LogPosition position = entry.position();
  append_to_log(std::move(entry));
  return position;
}

// Leader only, and only at the end: "a leader never overwrites or deletes entries in its log"
// (paper figure 3, Leader Append-Only).
void Raft::append_to_log(Entry entry) {
  std::get<Leader>(role_).uncommitted_bytes += entry.payload().size();
  log_.append(std::move(entry));
}

// Sends all entries proposed since the last turn together, as far as each peer's window allows.
void Raft::replicate() {
  for (Progress& progress : std::get<Leader>(role_).progress) {
    if (progress.member() == config_.id || progress.needs_snapshot()) continue;
    if (!progress.counts()) continue;
    if (lacks_compacted(progress)) {
      begin_snapshot(progress);
      continue;
    }
    // Begun here too: a member whose disk hangs sends no reply and would seem up to date.
    if (!progress.catch_up.target && progress.match() < log_.last_index()) begin_round(progress);
    while (progress.can_send() && progress.next() <= log_.last_index()) {
      if (log_.find(progress.next()) == nullptr) break;  // until it is read from the disk
      send_append(progress, log_.last_index());
    }
    if (progress.told < progress.awaited) send_commit(progress);
  }
}

void Raft::tell_commit(NodeId member, Index awaited) {
  Progress* const progress = progress_of(std::get<Leader>(role_), member);
  if (progress != nullptr) progress->awaited = std::max(progress->awaited, awaited);
}

// Repeats the last round of heartbeats for one member, if there is news for it.
void Raft::send_commit(Progress& progress) {
  const Index commit = std::min(commit_, progress.match());
  const Round round = std::get<Leader>(role_).last_round;
  if (commit <= progress.told || round == Round(0)) return;
  progress.told = commit;
  send_now(progress.member(), term(), HeartbeatRequest{commit, round});
}

// Whether the log no longer has the entries that this member needs next.
bool Raft::lacks_compacted(const Progress& progress) const {
  return progress.next().previous() < log_.base().index;
}

// Sends one AppendRequest with entries from progress.next() up to `last`, as many as fit into it.
void Raft::send_append(Progress& progress, Index last) {
  const Index previous = progress.next().previous();
  AppendRequest request{
      .previous = {log_.term_at(previous), previous}, .commit = commit_, .entries = {}};
  // Half a window, so that the link carries the next request while this one is acknowledged.
  std::size_t bytes_max = std::min(config_.append_bytes_max, progress.window().limit() / 2);
  // Until the logs are known to agree somewhere, a long request may hold up a narrow link in vain.
  constexpr std::size_t kGuessBytes = 32 * 1024;
  if (progress.match() == Index(0)) bytes_max = std::min(bytes_max, kGuessBytes);
  std::size_t bytes = 0;
  request.entries.reserve(
      std::min<std::size_t>(last.value() - previous.value(), config_.append_entries_max));
  for (Index index = progress.next();
       index <= last && request.entries.size() < config_.append_entries_max; index = index.next()) {
    const Entry* const found = log_.find(index);
    if (found == nullptr) break;
    const Entry& entry = *found;
    const std::size_t more = entry.record().size();
    if (bytes + more > bytes_max && !request.entries.empty()) break;
    bytes += more;
    request.entries.push_back(entry);
  }
  progress.told = std::max(progress.told, std::min(commit_, previous));
  progress.on_sent(now_, previous.plus(request.entries.size()), bytes);
  send_now(progress.member(), term(), std::move(request));
}

// Paper figure 2, AppendEntries receiver implementation.
void Raft::on_append_request(const Message& message, const AppendRequest& request) {
  if (!follow_leader(message.from)) return;
  if (!log_.contains(request.previous)) {
    if (contradicts_commit(message.from, request.previous)) return;
    // The leader asks for lost pieces, and would take a rejection for their loss.
    if (snapshots_.is_storing(request.previous)) return;
    // Paper section 5.3: tell the leader where the logs may still agree, so that it skips whole
    // terms.
    send_now(
        message.from, term(),
        AppendReply{.rejected = request.previous.index, .hint = log_.find_hint(request.previous)});
    return;
  }
  if (!append_entries(message.from, request)) return;

  // Only up to the last index that this message verified, not this node's own last index: later
  // entries may come from another leader.
  const Index match = request.previous.index.plus(request.entries.size());
  commit_to(std::min(request.commit, match));
  send_after_durable(message.from, AppendReply{.accepted = true, .match = match});
}

// Whether the leader has a different entry at an index that is committed here. By Leader
// Completeness (paper section 5.4) that is impossible, unless nodes that voted for it had lost
// entries that they had acknowledged.
bool Raft::contradicts_commit(NodeId leader, LogPosition offered) {
  if (offered.index > commit_ || log_.contains(offered)) return false;
  contradiction_ = Contradiction{.committed = {log_.term_at(offered.index), offered.index},
                                 .offered = offered,
                                 .leader = leader};
  return true;
}

// False: the request contradicts what is committed here, and nothing was changed.
bool Raft::append_entries(NodeId leader, const AppendRequest& request) {
  for (const Entry& entry : request.entries) {
    if (log_.contains(entry.position()))
      continue;  // already here: a repeated or reordered request must not truncate
    if (entry.index() <= log_.last_index()) {
      // "If an existing entry conflicts with a new one, delete the existing entry and all that
      // follow it."
      if (contradicts_commit(leader, entry.position())) return false;
      truncate_from(entry.index());
    }
    log_.append(entry);
    note_configuration(entry);
  }
  return true;
}

void Raft::truncate_from(Index from) {
  VESPER_CHECK(!is_leader());
  VESPER_CHECK(from > commit_);
  log_.truncate_from(from);
  // Dissertation section 4.1: "a server must be prepared to fall back to a previous configuration".
  configurations_.truncate_from(from);
  durability_.truncate_from(from);
}

void Raft::on_append_reply(const Message& message, const AppendReply& reply) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  Progress* const known = progress_of(*leader, message.from);
  if (known == nullptr) return;  // no longer a member
  Progress& progress = *known;
  progress.heard_at = now_;
  if (!progress.counts()) return;

  if (!reply.accepted && progress.sending) {
    progress.sending->on_idle(now_);
    return ask_for_chunk(progress);
  }
  if (!reply.accepted) {
    progress.on_rejected(reply.rejected, log_.find_hint(reply.hint).index);
    return;
  }
  if (reply.match > log_.last_index()) return;  // a correct follower never says this
  if (!progress.on_accepted(now_, reply.match, log_.base().index)) return;
  if (progress.next() > log_.last_index() && reply.match >= snapshots_.newest().last.index)
    progress.holds_log = false;
  follow_catch_up(progress);
  advance_commit();
}

void Raft::advance_commit() {
  auto& leader = std::get<Leader>(role_);
  // The majority of the latest configuration, committed or not (dissertation section 4.1); both
  // majorities while it is joint (4.3). A leader that is being removed "does not count itself"
  // (4.2.2).
  const Index majority =
      reached_by_quorum(configuration(), [&](std::size_t i) { return leader.progress[i].match(); });
  if (majority <= commit_) return;
  // Paper section 5.4.2 and figure 8: only an entry of this leader's own term is committed by
  // counting copies; all before it are committed with it.
  if (log_.term_at(majority) != term()) return;

  for (Index index = commit_.next(); index <= majority; index = index.next()) {
    if (index < leader.first_of_term) continue;
    leader.uncommitted_bytes -= log_.at(index).payload().size();
  }
  commit_to(majority);
}

void Raft::commit_to(Index index) {
  VESPER_CHECK(index <= log_.last_index());
  // A later leader may replace an entry of an earlier term, however many copies it has.
  VESPER_CHECK(!is_leader() || index <= commit_ || log_.term_at(index) == term());
  commit_ = std::max(commit_, index);
  snapshots_.drop_up_to(commit_);
}

}  // namespace vesper::raft
