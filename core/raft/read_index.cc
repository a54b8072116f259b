// Heartbeats, and linearizable reads by them (dissertation section 6.4). Each round of heartbeats
// has a number. A read that arrived before round r was sent is confirmed once a majority has
// acknowledged r or a later round: then this node was still the leader after the read arrived. One
// round confirms all reads that waited for it, and the next is sent when it is confirmed, so that
// the network's own pace decides how many reads share a round. On a long link, rounds overlap.
#include "core/raft/raft.h"

#include "core/raft/peer_view.h"

namespace vesper::raft {

Status Raft::read_index(RequestId request) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return Error{ErrorCode::kUnavailable, "this node is not the leader"};
  if (leader->own_reads >= config_.waiting_reads_max) {
    return Error{ErrorCode::kLimit, "too many reads wait for a round of heartbeats"};
  }
  leader->reads.push_back({request, Round(0), Index(0)});
  ++leader->own_reads;
  return {};
}

void Raft::send_heartbeats() {
  auto& leader = std::get<Leader>(role_);
  leader.last_round = leader.last_round.next();
  leader.next_heartbeat = now_ + round_interval_;
  note_round_sent();

  // Until an entry of this term is committed, the commit index may be lower than one that an
  // earlier leader has told its clients about, so reads wait.
  if (commit_ >= leader.first_of_term) {
    for (auto read = leader.reads.rbegin(); read != leader.reads.rend() && read->round == Round(0);
         ++read) {
      read->round = leader.last_round;
      read->index = commit_;
    }
  }
  for (Progress& progress : leader.progress) {
    if (progress.member() == config_.id) continue;
    // A snapshot stays on disk while it is being sent. Stop sending to a follower that is gone.
    if (!PeerView(config_, now_).is_heard(progress, Silence::kOverLongestElection))
      progress.release();
    // At most the peer's match index: a heartbeat cannot verify the peer's log.
    send_now(progress.member(), term(),
             HeartbeatRequest{std::min(commit_, progress.match()), leader.last_round});
    progress.told = std::max(progress.told, std::min(commit_, progress.match()));
  }
  extend_lease();  // a cluster of one needs no reply
  grant_confirmed_reads();
}

// When the next round is sent, even if the last one is not confirmed by then: after a tenth of the
// heartbeat interval if reads wait that no round covers.
Instant Raft::next_round() const {
  const Instant regular = std::get<Leader>(role_).next_heartbeat;
  if (!reads_need_round()) return regular;
  const Duration stretch = round_interval_ - config_.heartbeat_interval;
  return regular - stretch - config_.heartbeat_interval * 9 / 10;
}

void Raft::set_round_interval(Duration interval) {
  VESPER_CHECK(interval >= config_.heartbeat_interval && interval < config_.election_timeout_min);
  if (auto* const leader = std::get_if<Leader>(&role_))
    leader->next_heartbeat = leader->next_heartbeat - round_interval_ + interval;
  round_interval_ = interval;
}

bool Raft::reads_need_round() const {
  const auto& leader = std::get<Leader>(role_);
  if (leader.reads.empty() || leader.reads.back().round != Round(0)) return false;
  return commit_ >= leader.first_of_term;
}

void Raft::on_heartbeat_request(const Message& message, const HeartbeatRequest& request) {
  if (!follow_leader(message.from)) return;
  promise_votes(config_.election_timeout_min);
  // No reply yet. Once the leader knows of the doubt, it no longer sends this commit index, and
  // this node would not learn of the loss again if it restarted before the doubt is durable. The
  // caller passes on no further message until it is.
  if (may_believe_match() && request.commit > log_.last_index()) return notice_loss(request.commit);
  if (may_believe_match() && request.commit <= log_.last_index()) commit_to(request.commit);
  send_now(message.from, term(), HeartbeatReply{request.round, doubt().value_or(Term())});
}

void Raft::on_heartbeat_reply(const Message& message, const HeartbeatReply& reply) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || reply.round > leader->last_round) return;
  Progress* const known = progress_of(*leader, message.from);
  if (known == nullptr) return;
  Progress& progress = *known;
  progress.heard_at = now_;
  progress.acked_round = std::max(progress.acked_round, reply.round);
  note_doubt(progress, reply.doubt);
  ask_for_lost_appends(progress);
  extend_lease();
  grant_confirmed_reads();
}

// Requests may have been lost: an empty one asks whether the peer has everything before `next`. At
// most once per heartbeat interval, however many rounds the reads need.
void Raft::ask_for_lost_appends(Progress& progress) {
  if (!progress.counts() || now_ < progress.next_ask) return;
  progress.next_ask = now_ + config_.waits.of(WaitKind::kLossCheck, config_.heartbeat_interval);
  if (progress.needs_snapshot()) return ask_for_lost_chunk(progress);
  if (lacks_compacted(progress)) return;
  if (progress.must_ask(log_.last_index())) send_append(progress, progress.next().previous());
}

// Whether a majority, including this leader, has acknowledged this round or a later one. Requires:
// it was sent.
bool Raft::is_confirmed(Round round) const {
  const auto& leader = std::get<Leader>(role_);
  return has_quorum(configuration(), [&](std::size_t i) {
    const Progress& progress = leader.progress[i];
    return progress.member() == config_.id || progress.acked_round >= round;
  });
}

void Raft::grant_confirmed_reads() {
  auto& leader = std::get<Leader>(role_);
  Round confirmed;
  // A round does not confirm reads that arrived after it was sent.
  while (!leader.reads.empty() && leader.reads.front().round != Round(0)) {
    const Leader::WaitingRead read = leader.reads.front();
    if (read.round > confirmed && !is_confirmed(read.round)) return;
    confirmed = read.round;
    leader.reads.pop_front();
    VESPER_CHECK(leader.first_of_term <= read.index && read.index <= commit_);
    if (read.asker) {
      send_now(*read.asker, term(),
               ReadIndexReply{.granted = true, .batch = read.batch, .index = read.index});
      tell_commit(*read.asker, read.index);
    } else {
      read_results_.grant(read.request, read.index);
      --leader.own_reads;
    }
  }
}

void Raft::lose_reads() {
  for (const Leader::WaitingRead& read : std::get<Leader>(role_).reads) {
    if (!read.asker) read_results_.lose(read.request);  // a follower notices the new term
  }
}

}  // namespace vesper::raft
