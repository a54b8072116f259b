// Linearizable reads on a follower (dissertation section 6.4): "the follower would issue a request
// to the leader that just asked for its current readIndex". One request covers all reads of a turn.
// The leader treats it as its own read, and the follower answers once it has applied that index.
#include "core/raft/raft.h"

namespace vesper::raft {

Status Raft::ask_read_index(Instant now, RequestId request) {
  now_ = std::max(now_, now);
  if (is_leader() || !leader())
    return Error{ErrorCode::kUnavailable, "this node does not follow a leader"};
  if (asked_reads_.term() != term()) asked_reads_.lose_all(read_results_);
  if (asked_reads_.size() >= config_.waiting_reads_max) {
    return Error{ErrorCode::kLimit, "too many reads wait for the leader's read index"};
  }
  asked_reads_.add(term(), request, now_);
  return {};
}

// Repeats the request once per heartbeat interval, until the reads are too old to be useful.
void Raft::ask_leader_for_reads() {
  if (is_leader() || !leader() || asked_reads_.term() != term()) {
    return asked_reads_.lose_all(read_results_);
  }
  asked_reads_.expire(now_ - config_.waits.of(WaitKind::kReadRepeat, config_.election_timeout_max),
                      read_results_);
  const auto batch =
      asked_reads_.ask(now_, config_.waits.of(WaitKind::kReadRepeat, config_.heartbeat_interval));
  if (batch) send_now(*leader(), term(), ReadIndexRequest{.batch = *batch});
}

void Raft::on_read_index_request(const Message& message, const ReadIndexRequest& request) {
  auto* leader = std::get_if<Leader>(&role_);
  // Each member limits its own reads, so the leader's clients must not use up the room of others.
  const std::size_t reads_max = config_.waiting_reads_max * configuration().members().size();
  if (leader == nullptr || leader->reads.size() >= reads_max) {
    send_now(message.from, term(), ReadIndexReply{.granted = false, .batch = request.batch});
    return;
  }
  if (holds_lease(now_)) {
    send_now(message.from, term(),
             ReadIndexReply{.granted = true, .batch = request.batch, .index = commit_});
    return tell_commit(message.from, commit_);
  }
  // A reply covers all earlier batches. So the repetitions that arrive before a round begins share
  // one reply; otherwise their replies could fill a narrow link, and delay the heartbeats.
  for (auto read = leader->reads.rbegin(); read != leader->reads.rend() && read->round == Round(0);
       ++read) {
    if (read->asker != message.from || read->batch > request.batch) continue;
    read->batch = request.batch;
    return;
  }
  leader->reads.push_back({.asker = message.from, .batch = request.batch});
}

void Raft::on_read_index_reply(const Message& message, const ReadIndexReply& reply) {
  if (leader() != message.from || asked_reads_.term() != term()) return;
  asked_reads_.on_reply(reply, read_results_);
}

// --- The reads that wait for the leader's answer ---

void AskedReads::add(Term term, RequestId request, Instant now) {
  VESPER_CHECK(reads_.empty() || term == term_);
  term_ = term;
  reads_.push_back({.request = request, .batch = ReadBatch(0), .came_at = now});
}

void AskedReads::expire(Instant until, ReadResults& results) {
  while (!reads_.empty() && reads_.front().came_at <= until) {
    results.lose(reads_.front().request);
    reads_.pop_front();
  }
}

void AskedReads::lose_all(ReadResults& results) {
  for (const Read& read : reads_) results.lose(read.request);
  reads_.clear();
}

std::optional<ReadBatch> AskedReads::ask(Instant now, Duration interval) {
  if (reads_.empty()) return std::nullopt;
  if (reads_.back().batch != ReadBatch(0) && now < next_ask_) return std::nullopt;

  last_batch_ = last_batch_.next();
  for (auto read = reads_.rbegin(); read != reads_.rend() && read->batch == ReadBatch(0); ++read) {
    read->batch = last_batch_;
  }
  next_ask_ = now + interval;
  return last_batch_;
}

void AskedReads::on_reply(const ReadIndexReply& reply, ReadResults& results) {
  if (reply.batch > last_batch_) return;  // a reply to a request from before a restart
  // The index was current after this batch was requested, so it is also valid for earlier batches.
  while (!reads_.empty() && reads_.front().batch != ReadBatch(0) &&
         reads_.front().batch <= reply.batch) {
    const RequestId request = reads_.front().request;
    reads_.pop_front();
    if (reply.granted) {
      results.grant(request, reply.index);
    } else {
      results.lose(request);
    }
  }
}

}  // namespace vesper::raft
