// The invariants of Raft and its parts between two calls. Only the simulator and tests check them.
#include <algorithm>

#include "core/raft/quorum.h"
#include "core/raft/raft.h"

namespace vesper::raft {

namespace {

bool has_no_repetition(const std::vector<NodeId>& nodes) {
  return std::ranges::all_of(nodes,
                             [&](NodeId each) { return std::ranges::count(nodes, each) == 1; });
}

// Whether a log's entry holds exactly this configuration.
bool encodes(const Entry& entry, const Configuration& configuration) {
  const Result<Configuration> decoded = Configuration::decode(entry.payload());
  return decoded.ok() && decoded.value() == configuration;
}

}  // namespace

// --- The log and the members ---

void Log::verify() const {
  VESPER_CHECK(base_.index <= evicted_);
  VESPER_CHECK(term_starts_.empty() == (last_index() == base_.index));
  for (std::size_t i = 0; i < term_starts_.size(); ++i) {
    const TermStart& start = term_starts_[i];
    VESPER_CHECK(start.first <= last_index());
    VESPER_CHECK(i > 0 || (start.first == first_index() && start.term >= base_.term));
    VESPER_CHECK(i == 0 || start.first > term_starts_[i - 1].first);
    VESPER_CHECK(i == 0 || start.term > term_starts_[i - 1].term);
  }

  Index index = evicted_;
  std::uint64_t bytes = 0;
  std::size_t configurations_in_memory = 0;
  auto start = term_starts_.begin();
  for (const Entry& entry : entries_) {
    index = index.next();
    while (start + 1 != term_starts_.end() && (start + 1)->first <= index) ++start;
    VESPER_CHECK(entry.index() == index && entry.term() == start->term);
    bytes += entry.memory();
    if (entry.kind() == EntryKind::kConfiguration) ++configurations_in_memory;
  }
  VESPER_CHECK(bytes == memory_);

  Index listed = base_.index;
  for (const Entry& entry : configurations_) {
    VESPER_CHECK(entry.index() > listed && contains(entry.position()));
    listed = entry.index();
    if (listed > evicted_) --configurations_in_memory;
  }
  VESPER_CHECK(configurations_in_memory == 0);

  for (const Run& run : loaded_) {
    std::uint64_t run_bytes = 0;
    for (std::size_t i = 0; i < run.entries.size(); ++i) {
      VESPER_CHECK(run.entries[i].index() == run.entries.front().index().plus(i));
      VESPER_CHECK(contains(run.entries[i].position()));
      run_bytes += run.entries[i].memory();
    }
    VESPER_CHECK(run_bytes > 0 && run_bytes == run.memory);
  }
}

void Configuration::verify() const {
  bool has_old_voter = false;
  bool has_new_voter = false;
  bool voters_change = false;
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const Member& member = members_[i];
    VESPER_CHECK(member.id < next_id_ && (i == 0 || members_[i - 1].id < member.id));
    VESPER_CHECK(!member.becomes_voter || member.standing == Standing::kLearner);
    has_old_voter |= is_old_voter(member.standing);
    has_new_voter |= is_new_voter(member.standing);
    voters_change |= is_old_voter(member.standing) != is_new_voter(member.standing);
  }
  VESPER_CHECK(has_old_voter && has_new_voter);
  VESPER_CHECK(joint_ == voters_change);
}

void Configurations::verify(const Log& log) const {
  VESPER_CHECK(!stack_.empty());
  const std::vector<Entry>& entries = log.configurations();
  auto entry = std::ranges::upper_bound(entries, stack_.front().index, {}, &Entry::index);
  // The oldest configuration may come from a snapshot. If the log still has its entry, the two
  // agree.
  VESPER_CHECK(entry == entries.begin() || encodes(*(entry - 1), stack_.front().configuration));
  VESPER_CHECK(entries.end() - entry == std::ssize(stack_) - 1);
  stack_.front().configuration.verify();
  for (std::size_t i = 1; i < stack_.size(); ++i, ++entry) {
    const auto& [index, configuration] = stack_[i];
    configuration.verify();
    VESPER_CHECK(entry->index() == index && encodes(*entry, configuration));
    VESPER_CHECK(stack_[i - 1].configuration.may_precede(configuration));
  }
}

void Durability::verify(const Log& log) const {
  VESPER_CHECK(collected_ <= log.last_index());
  VESPER_CHECK(!truncate_from_ || truncate_from_->previous() == collected_);
  VESPER_CHECK(!restart_after_ || restart_after_->index <= durable_);
  // Once the last write is persisted, exactly the collected entries are durable.
  Index reached = durable_;
  std::uint64_t id = last_write_.value() - pending_.size();
  VESPER_CHECK(!hard_state_written_ || hard_state_written_->value() > id);
  for (const Pending& write : pending_) {
    ++id;
    VESPER_CHECK(write.id.value() == id && write.last >= reached);
    reached = write.last;
  }
  VESPER_CHECK(reached == collected_);
}

// --- What is on its way to and from other members ---

void Window::verify(std::uint64_t acknowledged, std::uint64_t sent) const {
  std::uint64_t end = acknowledged;
  std::size_t in_flight = 0;
  for (const Request& request : requests_) {
    VESPER_CHECK(request.end > end);
    end = request.end;
    in_flight += request.bytes;
  }
  VESPER_CHECK(end == sent);
  VESPER_CHECK(in_flight == bytes_);
  VESPER_CHECK(requests_.size() <= requests_max_);
  VESPER_CHECK(limit_ > 0 && limit_ <= limits::kInflightBytes);
}

void Progress::verify() const {
  VESPER_CHECK(!probe_out_ || is_probing());
  VESPER_CHECK(needs_snapshot() || match_ < next_);
  VESPER_CHECK(counts_ || (match_ == Index(0) && !holds_log));
  if (state_ != State::kReplicate) {
    window_.verify(0, 0);
  } else if (counts_) {
    window_.verify(match_.value(), next_.previous().value());
  }
  if (!sending) return;
  VESPER_CHECK(needs_snapshot() && holds_log);
  sending->verify();
}

void SnapshotSender::verify() const {
  window_.verify(stored_, sent_);
  VESPER_CHECK(sent_ <= snapshot_.bytes);
  VESPER_CHECK(!is_reading_ || sent_ < snapshot_.bytes);
}

void SnapshotTransfer::verify() const {
  if (!incoming_) return;
  const Incoming& incoming = *incoming_;
  VESPER_CHECK(incoming.stored <= incoming.taken && incoming.taken <= incoming.snapshot.bytes);
  VESPER_CHECK(incoming.waiting.size() <= limits::kInflightChunks);
  if (incoming.waiting.empty()) return;
  // Pieces wait only behind a piece that is being stored, and without a gap.
  std::uint64_t offset = incoming.waiting.front().offset;
  VESPER_CHECK(offset > incoming.stored);
  for (const ChunkReceived& piece : incoming.waiting) {
    VESPER_CHECK(piece.snapshot == incoming.snapshot && piece.offset == offset);
    offset += piece.bytes.size();
  }
  VESPER_CHECK(offset == incoming.taken);
}

void AskedReads::verify() const {
  for (std::size_t i = 0; i < reads_.size(); ++i) {
    const Read& read = reads_[i];
    VESPER_CHECK(read.batch <= last_batch_);
    if (i == 0) continue;
    const Read& earlier = reads_[i - 1];
    VESPER_CHECK(earlier.came_at <= read.came_at);
    if (read.batch != ReadBatch(0))
      VESPER_CHECK(earlier.batch != ReadBatch(0) && earlier.batch <= read.batch);
  }
}

void ReadResults::verify() const {
  VESPER_CHECK(std::ranges::is_sorted(granted_, {}, &GrantedRead::index));
  VESPER_CHECK(granted_.empty() || granted_.back().index == last_index_);
}

// --- Raft ---

void Raft::verify() const {
  verify_log();
  snapshots_.verify();
  asked_reads_.verify();
  read_results_.verify();
  VESPER_CHECK(asked_reads_.size() <= config_.waiting_reads_max);
  VESPER_CHECK(withholds_votes_until_ == Instant() ||
               withholds_votes_until_ <= now_ + config_.election_timeout_max);
  VESPER_CHECK(!doubt_ || (std::holds_alternative<Follower>(role_) && doubt_->term <= term()));
  if (const auto* leading = std::get_if<Leader>(&role_)) return verify_leader(*leading);
  // The bound is this high because a leader that has resigned waits longer than other followers.
  VESPER_CHECK(election_deadline_ <= now_ + config_.election_timeout_max * 3);
  if (const auto* candidate = std::get_if<Candidate>(&role_)) return verify_candidate(*candidate);
  VESPER_CHECK(!leader() || (leader() != config_.id && heard_from_leader_));
}

void Raft::verify_log() const {
  log_.verify();
  configurations_.verify(log_);
  durability_.verify(log_);
  const LogPosition snapshot = snapshots_.newest().last;
  VESPER_CHECK(log_.base().index <= snapshot.index && log_.contains(snapshot));
  VESPER_CHECK(snapshot.index <= handed_out_ && snapshot.index <= durable());
  VESPER_CHECK(handed_out_ <= commit_ && commit_ <= log_.last_index());
  VESPER_CHECK(log_.last().term <= term());
  // Only durable entries are evicted from memory. The exception is recovery, which also evicts
  // entries that become durable with the first write. barrier_is_up() is true until that write is
  // done.
  VESPER_CHECK(log_.evicted() <= durable() || barrier_is_up());
}

void Raft::verify_candidate(const Candidate& candidate) const {
  VESPER_CHECK(has_no_repetition(candidate.granted) && has_no_repetition(candidate.votes));
  for (const NodeId voter : candidate.refused) VESPER_CHECK(!has(candidate.granted, voter));
  VESPER_CHECK(candidate.pre_vote ? !candidate.leads_anew : candidate.votes.empty());
  VESPER_CHECK(candidate.pre_vote || hard_state().vote == config_.id);
  // No vote counts before this node's own vote is durable.
  const std::vector<NodeId>& votes = candidate.pre_vote ? candidate.votes : candidate.granted;
  if (votes.empty()) return;
  VESPER_CHECK(has(votes, config_.id) && hard_state().vote == config_.id && !barrier_is_up());
}

void Raft::verify_leader(const Leader& leader) const {
  VESPER_CHECK(hard_state().vote == config_.id && !barrier_is_up());
  VESPER_CHECK(log_.last().term == term() && log_.contains({term(), leader.first_of_term}));
  const Index inherited = leader.first_of_term.previous();
  VESPER_CHECK(inherited < log_.base().index || log_.term_at(inherited) < term());
  VESPER_CHECK(leader.next_heartbeat <= now_ + round_interval_);

  std::size_t uncommitted = 0;
  for (Index index = log_.last_index(); index > std::max(commit_, inherited);
       index = index.previous()) {
    uncommitted += log_.at(index).payload().size();
  }
  VESPER_CHECK(uncommitted == leader.uncommitted_bytes);

  const std::vector<Member>& members = configuration().members();
  VESPER_CHECK(leader.progress.size() == members.size());
  for (std::size_t i = 0; i < members.size(); ++i) {
    VESPER_CHECK(leader.progress[i].member() == members[i].id);
    verify_member(leader, leader.progress[i]);
  }
  // Every entry of this term that a quorum has stored is committed.
  const Index next = std::max(commit_.next(), leader.first_of_term);
  const auto has_next = [&](std::size_t i) { return leader.progress[i].match() >= next; };
  VESPER_CHECK(!has_quorum(configuration(), has_next));

  if (leader.transfer) {
    VESPER_CHECK(leader.has_begun_transfer && leader.transfer->target != config_.id);
    VESPER_CHECK(leader.transfer->ends_at <=
                 now_ + config_.waits.of(WaitKind::kTransfer, config_.election_timeout_min));
  }
  verify_reads(leader);
}

void Raft::verify_member(const Leader& leader, const Progress& progress) const {
  if (progress.member() == config_.id) {
    VESPER_CHECK(progress.match() == durable());
    return;
  }
  progress.verify();
  const Index last = log_.last_index();
  VESPER_CHECK(progress.match() <= last && progress.next() <= last.next());
  VESPER_CHECK(progress.catch_up.target.value_or(last) <= last);
  VESPER_CHECK(progress.told <= commit_);
  VESPER_CHECK(progress.acked_round <= leader.last_round && progress.heard_at <= now_);
  VESPER_CHECK(progress.counts() ? progress.doubt < term() : leader.has_voters_in_doubt);
  VESPER_CHECK(!progress.needs_snapshot() || lacks_compacted(progress));
  VESPER_CHECK(!progress.sending ||
               progress.sending->snapshot().last.index <= snapshots_.newest().last.index);
}

void Raft::verify_reads(const Leader& leader) const {
  std::size_t own = 0;
  Round round(1);
  for (const Leader::WaitingRead& read : leader.reads) {
    if (!read.asker) ++own;
    // Reads that were assigned a heartbeat round come first, and their read index is in this term.
    VESPER_CHECK(read.round == Round(0) || (round != Round(0) && round <= read.round));
    round = read.round;
    VESPER_CHECK(round <= leader.last_round);
    VESPER_CHECK(round == Round(0) ||
                 (leader.first_of_term <= read.index && read.index <= commit_));
  }
  VESPER_CHECK(own == leader.own_reads && own <= config_.waiting_reads_max);

  VESPER_CHECK(std::ranges::is_sorted(leader.sent_rounds, {}, &Leader::SentRound::round));
  VESPER_CHECK(leader.sent_rounds.empty() || !is_confirmed(leader.sent_rounds.front().round));
  if (leader.lease_until == Instant()) return;
  // A quorum of the present members has answered since the lease began.
  const Instant began = leader.lease_until - lease_time();
  const auto has_promised = [&](std::size_t i) {
    const Progress& progress = leader.progress[i];
    return progress.member() == config_.id || progress.heard_at >= began;
  };
  VESPER_CHECK(config_.lease_reads && began <= now_ && has_quorum(configuration(), has_promised));
}

}  // namespace vesper::raft
