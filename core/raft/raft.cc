#include "core/raft/raft.h"

namespace vesper::raft {

namespace {

template <class... Visitors>
struct Overloaded : Visitors... {
  using Visitors::operator()...;
};
template <class... Visitors>
Overloaded(Visitors...) -> Overloaded<Visitors...>;

bool is_vote_request(const MessageBody& body) {
  return std::holds_alternative<PreVoteRequest>(body) || std::holds_alternative<VoteRequest>(body);
}

// Only a leader sends these.
bool is_from_leader(const MessageBody& body) {
  return std::holds_alternative<AppendRequest>(body) ||
         std::holds_alternative<HeartbeatRequest>(body) ||
         std::holds_alternative<SnapshotRequest>(body) || std::holds_alternative<TimeoutNow>(body);
}

// Dissertation section 9.6: a pre-vote asks about a future term and must not change any term.
bool carries_future_term(const MessageBody& body) {
  if (std::holds_alternative<PreVoteRequest>(body)) return true;
  const auto* reply = std::get_if<PreVoteReply>(&body);
  return reply != nullptr && reply->granted;
}

}  // namespace

Raft::Raft(RaftConfig config, HardState hard_state, Log log, Instant now,
           const SnapshotId& snapshot, std::optional<Doubt> doubt, std::optional<Index> safe)
    : config_(std::move(config)),
      timeouts_(config_.random, DrawKey{Purpose::kElectionTimeout, config_.id.value()}),
      now_(now),
      role_(Follower{}),
      log_(std::move(log)),
      configurations_(snapshot.last.index, config_.configuration),
      commit_(snapshot.last.index),
      handed_out_(snapshot.last.index),
      durability_(hard_state, log_.last_index()),
      doubt_(doubt),
      // Half the range, so that counting up never overflows.
      asked_reads_(
          ReadBatch(config_.random.draw({Purpose::kReadBatch, config_.id.value()}, 0) >> 1)),
      snapshots_(snapshot) {
  VESPER_CHECK(config_.heartbeat_interval < config_.election_timeout_min);
  VESPER_CHECK(config_.election_timeout_min < config_.election_timeout_max);
  VESPER_CHECK(!config_.configuration.members().empty());
  VESPER_CHECK(term() >= log_.last().term);
  VESPER_CHECK(snapshot.last.index >= log_.base().index && log_.contains(snapshot.last));
  VESPER_CHECK(config_.lease_drift_ppm >= 0 && config_.lease_drift_ppm < 1'000'000);
  for (const Entry& entry : log_.configurations()) {
    if (entry.index() > snapshot.last.index) note_configuration(entry);
  }
  if (safe) durability_.await_first_write(std::max(*safe, snapshot.last.index));
  if (term() > Term(0)) promise_votes(config_.election_timeout_max);
  reset_election_deadline();
}

// The only voter has nobody to wait for. But until its configuration is committed, an outgoing
// leader may hold a lease that relies on this node's promise (lease.cc).
void Raft::resume(Index commit) {
  commit_to(commit);
  if (config_.lease_reads && configurations_.latest_index() > commit_) return;
  const auto is_own = [this](std::size_t i) { return configuration().members()[i].id == id(); };
  if (has_quorum(configuration(), is_own)) election_deadline_ = now_;
}

// --- Time ---

void Raft::tick(Instant now) {
  now_ = std::max(now_, now);
  if (auto* leader = std::get_if<Leader>(&role_)) {
    end_overdue_transfer();
    if (leader->has_voters_in_doubt) lead_anew_for_doubt();
    if (!is_leader()) return;
    if (now_ < next_round()) return;
    check_quorum();
    if (!is_leader()) return;
    send_heartbeats();
    return;
  }
  if (now_ < election_deadline_) return;
  // A learner whose own vote is not durable yet continues: its disk is slow.
  if (may_campaign() || is_waiting_for_own_vote()) return campaign();
  // A learner stops following a silent leader, or ends its failed campaign, and waits for the next
  // request (help_out).
  become_follower(why_timed_out());
  reset_election_deadline();
}

Instant Raft::next_deadline() const {
  if (const auto* leader = std::get_if<Leader>(&role_)) {
    if (leader->transfer) return std::min(next_round(), leader->transfer->ends_at);
    return next_round();
  }
  if (!asked_reads_.is_empty()) return std::min(election_deadline_, asked_reads_.next_ask());
  return election_deadline_;
}

Message& Raft::add_message(std::vector<Message>& messages, NodeId to, Term term) const {
  Message& message = messages.emplace_back();
  message.from = config_.id;
  message.to = to;
  message.term = term;
  return message;
}

// Paper section 5.2: randomised, so that split votes are rare and resolve quickly. In a narrow
// range they are frequent, so each term without a leader doubles the range.
void Raft::reset_election_deadline() {
  const Duration least = config_.election_timeout_min;
  Duration range = config_.election_timeout_max - least;
  for (Term led = log_.last().term; led < term() && range < least; led = led.next()) {
    range = std::min(range * 2, least);
  }
  election_deadline_ = now_ + timeouts_.between(least, least + range - Duration::nanoseconds(1));
}

// --- Messages ---

void Raft::step(Instant now, const Message& message) {
  now_ = std::max(now_, now);
  if (message.to != config_.id || message.from == config_.id) return;
  // Dissertation section 4.2.3: while a leader is alive, ignore the whole request, even its term.
  if (is_vote_request(message.body) && must_ignore_vote_request(message.body)) return;

  // Paper figure 2, "Rules for Servers": the term rules, in one place for every role and message.
  if (message.term > term() && !carries_future_term(message.body)) {
    adopt_term(message);
  } else if (message.term < term()) {
    answer_stale(message);
    return;
  }
  step_in_term(message);
}

void Raft::step_in_term(const Message& message) {
  std::visit(Overloaded{
                 [&](const PreVoteRequest& body) { on_pre_vote_request(message, body); },
                 [&](const PreVoteReply& body) { on_pre_vote_reply(message, body); },
                 [&](const VoteRequest& body) { on_vote_request(message, body); },
                 [&](const VoteReply& body) { on_vote_reply(message, body); },
                 [&](const AppendRequest& body) { on_append_request(message, body); },
                 [&](const AppendReply& body) { on_append_reply(message, body); },
                 [&](const HeartbeatRequest& body) { on_heartbeat_request(message, body); },
                 [&](const HeartbeatReply& body) { on_heartbeat_reply(message, body); },
                 [&](const TimeoutNow&) { on_timeout_now(message); },
                 [&](const SnapshotRequest& body) { on_snapshot_request(message, body); },
                 [&](const SnapshotReply& body) { on_snapshot_reply(message, body); },
                 [&](const ReadIndexRequest& body) { on_read_index_request(message, body); },
                 [&](const ReadIndexReply& body) { on_read_index_reply(message, body); },
             },
             message.body);
}

// Paper figure 2: reply false to a request of an older term, so that a deposed leader or a
// candidate that lags learns the new term. Old replies are ignored.
void Raft::answer_stale(const Message& message) {
  if (std::holds_alternative<PreVoteRequest>(message.body)) {
    send_now(message.from, term(), PreVoteReply{false});
  } else if (std::holds_alternative<VoteRequest>(message.body)) {
    send_now(message.from, term(), VoteReply{false});
  } else if (is_from_leader(message.body)) {
    send_now(message.from, term(), HeartbeatReply{Round(0)});
  } else if (const auto* read = std::get_if<ReadIndexRequest>(&message.body)) {
    send_now(message.from, term(), ReadIndexReply{.granted = false, .batch = read->batch});
  }
}

void Raft::adopt_term(const Message& message) {
  VESPER_CHECK(message.term > term());
  const RoleChange why = why_term_rises(message);
  durability_.set_hard_state({message.term, std::nullopt});
  heard_from_leader_.reset();
  become_follower(why);
}

RoleChange Raft::why_term_rises(const Message& message) const {
  const auto* vote = std::get_if<VoteRequest>(&message.body);
  if (vote != nullptr && vote->by_transfer && !vote->leads_anew) {
    const bool is_own = is_leader() && std::get<Leader>(role_).has_begun_transfer;
    return {is_own ? RoleCause::kHandedOver : RoleCause::kTransferSeen, message.from};
  }
  // Another message of the new term may overtake the target's request for votes.
  if (const auto target = transfer_target(*this)) return {RoleCause::kHandedOver, target};
  // A voter rarely times out itself, but it can confirm that the leader was silent.
  const Duration silence = why_timed_out().silence;
  return {RoleCause::kHigherTerm, message.from,
          silence < config_.election_timeout_min ? Duration() : silence};
}

RoleChange Raft::why_timed_out() const {
  if (!leader() || !heard_from_leader_) return {RoleCause::kNoLeader};
  return {RoleCause::kLeaderSilent, leader(), now_ - *heard_from_leader_};
}

// Call it before each assignment to `role_`.
void Raft::note_change(const RoleChange& why) {
  role_change_ = why;
  if (leader()) leader_loss_ = why;
}

void Raft::become_follower(const RoleChange& why) {
  note_change(why);
  if (is_leader()) {
    lose_reads();
    reset_election_deadline();  // a leader has none
  }
  role_ = Follower{};
}

// Called for messages that only this term's leader sends: this node now follows the sender.
// False: this node itself leads this term, so the sender cannot.
bool Raft::follow_leader(NodeId leader) {
  if (is_leader()) return false;
  if (this->leader() != leader) note_change({RoleCause::kLeaderHeard, leader});
  role_ = Follower{leader};
  heard_from_leader_ = now_;
  reset_election_deadline();
  return true;
}

// Too many messages wait for the barrier: the oldest is dropped, like one that the network loses.
// Its sender or receiver will try again.
void Raft::make_room_behind_barrier() {
  if (barrier_is_up()) now_messages_.erase(now_messages_.begin());
}

// --- Durability ---

void Raft::persisted(Instant now, WriteId write) {
  now_ = std::max(now_, now);
  const bool was_barred = barrier_is_up();
  if (!durability_.persisted(write)) return;

  // A node's own vote and own match index count only here, once they are durable.
  if (auto* leader = std::get_if<Leader>(&role_)) {
    if (Progress* own = progress_of(*leader, config_.id)) own->set_own_match(durable());
    advance_commit();
  } else if (is_waiting_for_own_vote() && !barrier_is_up()) {
    // The vote requests are sent only now, so the election timeout starts now.
    reset_election_deadline();
    count_vote(config_.id, true);
  } else if (was_barred && !barrier_is_up() && hard_state().vote && !this->leader()) {
    // The same for a vote for another candidate: it gets a full timeout to win.
    reset_election_deadline();
  }
}

std::vector<LogPosition> Raft::evict(std::uint64_t cache_bytes) {
  const auto* leader = std::get_if<Leader>(&role_);
  log_.evict(std::min(durable(), handed_out_), cache_bytes);
  // Entries that wait to be applied leave only if they are many. A leader counts its uncommitted
  // ones when it commits them, so these stay.
  log_.evict(leader != nullptr ? std::min(durable(), commit_) : durable(),
             cache_bytes + config_.uncommitted_bytes_max);

  std::vector<Index> needed;
  std::vector<LogPosition> missing;
  const auto need = [&](Index next, bool is_due) {
    if (next <= log_.base().index || next > log_.evicted()) return;
    needed.push_back(next);
    if (is_due && log_.find(next) == nullptr) missing.push_back(log_.position_at(next));
  };
  need(handed_out_.next(), handed_out_ < commit_);
  if (leader != nullptr) {
    for (const Progress& each : leader->progress) {
      if (each.member() != config_.id && each.counts()) need(each.next(), each.can_send());
    }
  }
  if (log_.has_loaded()) log_.unload_except(needed);
  return missing;
}

bool Raft::collect(Ready& ready, std::size_t committed_bytes) {
  ready.clear();
  if (doubt_) end_doubt_if_repaired();
  if (is_leader()) continue_membership();
  if (is_leader()) {
    if (reads_need_round() && is_confirmed(std::get<Leader>(role_).last_round)) send_heartbeats();
    replicate();
    continue_transfer();
  }
  if (!asked_reads_.is_empty()) ask_leader_for_reads();
  if (has_nothing_to_hand_out()) {
    check_ready(ready);
    return false;
  }
  durability_.collect(log_, ready);
  collect_messages(ready);
  std::size_t bytes = 0;
  while (has_more_committed() && bytes < committed_bytes &&
         ready.committed.size() < limits::kCommittedEntries) {
    handed_out_ = handed_out_.next();
    bytes += ready.committed.emplace_back(*log_.find(handed_out_)).memory();
  }
  snapshots_.collect(ready, !barrier_is_up());
  read_results_.collect(ready);
  check_ready(ready);
  return ready.write != WriteId() || !ready.send_now.empty() || !ready.send_after_durable.empty() ||
         !ready.committed.empty() || !ready.chunks_wanted.empty() ||
         !ready.chunks_received.empty() || !ready.reads.empty() || !ready.lost_reads.empty();
}

void Raft::collect_messages(Ready& ready) {
  ready.send_after_durable.swap(durable_messages_);
  if (barrier_is_up()) return;
  ready.send_now.swap(now_messages_);
  // Messages that waited for the barrier and belong to an older term are useless.
  std::erase_if(ready.send_now, [this](const Message& message) {
    return carries_future_term(message.body) ? message.term <= term() : message.term != term();
  });
}

void Raft::check_ready(const Ready& ready) const {
  VESPER_CHECK(!barrier_is_up() || ready.send_now.empty());
  VESPER_CHECK(ready.write != WriteId() ||
               (!ready.hard_state && !ready.restart_after && !ready.truncate_from));
  VESPER_CHECK(ready.write != WriteId() || ready.entries.empty());
  VESPER_CHECK(ready.committed.empty() || ready.committed.back().index() <= commit_);
  VESPER_CHECK(commit_ <= log_.last_index());
  VESPER_CHECK(durable() <= log_.last_index());
}

void Ready::clear() {
  write = WriteId();
  hard_state.reset();
  restart_after.reset();
  truncate_from.reset();
  entries.clear();
  send_now.clear();
  send_after_durable.clear();
  committed.clear();
  chunks_wanted.clear();
  chunks_received.clear();
  reads.clear();
  lost_reads.clear();
}

}  // namespace vesper::raft
