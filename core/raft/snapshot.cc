// Snapshots (paper section 7). Entries that a snapshot covers are removed from the log. A follower
// that needs them gets the snapshot instead, in pieces, whose content Raft does not look at.
// SnapshotSender paces them. A follower that already has part of the same snapshot, from this
// leader or another one, says so, and only the rest is sent.
#include "core/raft/raft.h"

namespace vesper::raft {

void Raft::compact(const SnapshotId& newest, Index to) {
  VESPER_CHECK(newest.last.index >= snapshots_.newest().last.index);
  VESPER_CHECK(newest.last.index <= durable() && newest.last.index <= handed_out_);
  VESPER_CHECK(to <= newest.last.index);
  snapshots_.set_newest(newest);
  if (to <= log_.base().index) return;
  log_.compact(to);
  configurations_.compact(to);
}

// --- Leader ---

void Raft::begin_snapshot(Progress& progress) {
  VESPER_CHECK(snapshots_.newest().last.index >= log_.base().index);
  progress.begin_snapshot();
  ask_for_chunk(progress);
}

// Asks the caller for the next piece, if one is due. A follower that was silent starts again with
// the newest snapshot, and replies which part it already has.
void Raft::ask_for_chunk(Progress& progress) {
  if (!progress.sending || progress.sending->snapshot().last.index < log_.base().index) {
    progress.sending.emplace(now_, snapshots_.newest());
    progress.holds_log = true;
  }
  if (const auto offset = progress.sending->begin_read())
    snapshots_.want({progress.member(), progress.sending->snapshot(), *offset});
}

void Raft::chunk_read(Instant now, const ChunkWanted& wanted, SharedBytes bytes) {
  now_ = std::max(now_, now);
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  Progress* const progress = progress_of(*leader, wanted.to);
  if (progress == nullptr || !progress->sending) return;
  if (progress->sending->snapshot() != wanted.snapshot) return;
  if (!progress->sending->on_read(now_, wanted.offset, bytes.size())) return;
  send_now(wanted.to, term(), SnapshotRequest{wanted.snapshot, wanted.offset, std::move(bytes)});
  ask_for_chunk(*progress);
}

void Raft::on_snapshot_reply(const Message& message, const SnapshotReply& reply) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  Progress* const known = progress_of(*leader, message.from);
  if (known == nullptr) return;
  Progress& progress = *known;
  progress.heard_at = now_;
  if (!progress.counts()) return;
  if (!progress.sending || progress.sending->snapshot() != reply.snapshot) return;
  progress.sending->on_reply(now_, reply.next);
  ask_for_chunk(progress);
}

// Called for heartbeat replies, so the follower is alive. It accepts the empty request if it has
// installed the snapshot, ignores it while it stores a piece, and rejects it otherwise.
void Raft::ask_for_lost_chunk(Progress& progress) {
  ask_for_chunk(progress);
  const Duration pause = config_.waits.of(WaitKind::kLossCheck, config_.election_timeout_min);
  if (!progress.sending->begin_asking(now_, pause)) return;
  const LogPosition last = progress.sending->snapshot().last;
  send_now(progress.member(), term(), AppendRequest{last, commit_, {}});
}

// --- Follower ---

void Raft::on_snapshot_request(const Message& message, const SnapshotRequest& request) {
  if (!follow_leader(message.from)) return;
  const LogPosition last = request.snapshot.last;
  if (log_.contains(last)) {
    // The log contains the snapshot's last entry, so everything up to there is committed. Newer
    // entries stay.
    commit_to(last.index);
    send_after_durable(message.from, AppendReply{.accepted = true, .match = last.index});
    return;
  }
  if (const auto next = snapshots_.take(term(), request)) {
    send_now(message.from, term(), SnapshotReply{request.snapshot, *next});
  }
}

void Raft::chunk_stored(Instant now, const SnapshotId& snapshot, std::uint64_t next) {
  now_ = std::max(now_, now);
  if (!snapshots_.on_stored(snapshot, next)) return;
  if (const auto leader = this->leader(); leader && !is_leader()) {
    send_now(*leader, term(), SnapshotReply{snapshot, next});
  }
}

// Paper figure 13: "if existing log entry has same index and term as snapshot's last included
// entry, retain log entries following it"; else "discard the entire log".
bool Raft::restore(Instant now, const SnapshotId& snapshot, const Configuration& configuration) {
  now_ = std::max(now_, now);
  // Everything appended was handed out, so no waiting reply acknowledges entries that are removed
  // now.
  VESPER_CHECK(!durability_.has_write(log_.last_index()) && durable_messages_.empty());
  snapshots_.drop(snapshot);
  const LogPosition last = snapshot.last;
  // This node has committed further meanwhile. A leader's log has every committed entry.
  if (last.index <= commit_ || is_leader()) return false;

  if (log_.contains(last)) {
    log_.compact(last.index);
    configurations_.compact(last.index);
    durability_.compact(last.index);
  } else {
    log_.reset(last);
    configurations_ = Configurations(last.index, configuration);
    durability_.restart_after(last);
  }
  snapshots_.set_newest(snapshot);
  commit_ = last.index;
  handed_out_ = last.index;
  if (const auto leader = this->leader()) {
    send_after_durable(*leader, AppendReply{.accepted = true, .match = last.index});
  }
  return true;
}

// --- Pieces from a leader ---

// In the same term only a newer snapshot replaces the incoming one, because the leader's messages
// may arrive late. A new leader may have an older snapshot to send.
bool SnapshotTransfer::gives_way(const SnapshotId& offered, Term offered_in) const {
  if (!incoming_) return true;
  if (incoming_->snapshot == offered) return false;
  return offered_in > incoming_->term || offered.last.index > incoming_->snapshot.last.index;
}

std::optional<std::uint64_t> SnapshotTransfer::take(Term term, const SnapshotRequest& request) {
  if (gives_way(request.snapshot, term)) {
    incoming_ = Incoming{.snapshot = request.snapshot, .term = term};
  }
  if (incoming_->snapshot != request.snapshot) return std::nullopt;  // late: an older one
  Incoming& incoming = *incoming_;
  incoming.term = term;
  // A repetition needs no reply if one follows anyway.
  if (request.offset < incoming.taken && incoming.is_storing()) return std::nullopt;
  if (request.offset != incoming.taken || incoming.waiting.size() >= limits::kInflightChunks)
    return incoming.stored;
  auto& queue = incoming.is_storing() ? incoming.waiting : received_;
  queue.push_back({request.snapshot, request.offset, request.chunk});
  incoming.taken += request.chunk.size();
  return std::nullopt;
}

bool SnapshotTransfer::on_stored(const SnapshotId& snapshot, std::uint64_t next) {
  if (!incoming_ || incoming_->snapshot != snapshot) return false;
  std::vector<ChunkReceived>& waiting = incoming_->waiting;
  // The piece may be of an earlier attempt at the same snapshot.
  if (next != (waiting.empty() ? incoming_->taken : waiting.front().offset)) return false;
  incoming_->stored = next;
  if (waiting.empty()) return true;
  received_.push_back(std::move(waiting.front()));
  waiting.erase(waiting.begin());
  return true;
}

bool SnapshotTransfer::is_storing(LogPosition last) const {
  return incoming_ && incoming_->snapshot.last == last && incoming_->is_storing();
}

std::uint64_t SnapshotTransfer::memory() const {
  if (!incoming_ || incoming_->waiting.empty()) return 0;
  return incoming_->taken - incoming_->waiting.front().offset;
}

}  // namespace vesper::raft
