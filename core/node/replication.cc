#include "core/node/replication.h"

#include <fmt/format.h>

#include "core/node/api/advice.h"

namespace vesper::node {

namespace {

raft::RaftConfig raft_config(const NodeConfig& config, const Random& random,
                             raft::Configuration members) {
  raft::RaftConfig result = config.raft;
  result.id = config.id;
  result.random = random;
  result.configuration = std::move(members);
  return result;
}

std::optional<raft::Doubt> raft_doubt(const std::optional<storage::Doubt>& doubt) {
  if (!doubt) return std::nullopt;
  return raft::Doubt{doubt->hard_state.term, doubt->may_lack_votes};
}

bool extends_log(const raft::Message& message) {
  return std::holds_alternative<raft::AppendRequest>(message.body) ||
         std::holds_alternative<raft::SnapshotRequest>(message.body);
}

bool sends_any_snapshot(const raft::Raft& raft) {
  const auto* leader = std::get_if<raft::Leader>(&raft.role());
  return leader != nullptr && std::ranges::any_of(leader->progress, [](const auto& each) {
           return each.sending.has_value();
         });
}

// Members below version 6 may not read a LastEntry. A node without a term waits too, because its
// directory may be a copy from before the first election.
Duration cold_start_wait(const NodeConfig& config, ClusterVersion format) {
  if (format < kVersion6) return {};
  return config.raft.election_timeout_min * config.cold_start_timeouts;
}

}  // namespace

Role role_of(const raft::Raft& raft) {
  if (raft.is_leader()) return Role::kLeader;
  const auto* candidate = std::get_if<raft::Candidate>(&raft.role());
  if (candidate == nullptr) return Role::kFollower;
  return candidate->pre_vote ? Role::kPreCandidate : Role::kCandidate;
}

// --- Start ---

Replication::Replication(Context& context, AppliedState& state, StoredState& stored)
    : context_(context),
      config_(context.config()),
      state_(state),
      snapshots_(std::move(stored.snapshots)),
      intake_(context.environment().disk, config_.snapshots, config_.sessions,
              config_.store.memory_limit),
      wal_(std::move(stored.log.wal)),
      reader_(context.environment().disk, wal_),
      is_end_unmarked_(stored.log.unmarked_after.has_value()),
      doubt_(std::move(stored.log.doubt)),
      raft_(raft_config(config_, context.environment().random, std::move(stored.members)),
            stored.log.hard_state, stored.log.whole(), context.now(), snapshots_.newest(),
            raft_doubt(doubt_), stored.log.unmarked_after),
      freshness_({raft_, wal_, state_.applied, state_.machine, read_index_, waiters_},
                 stored.log.commit),
      members_({.addresses = config_.addresses,
                .is_joining = config_.is_joining(),
                .request_timeout = config_.request_timeout,
                .hello_interval = config_.hello_interval,
                .identity = context.identity(),
                .clock = context.environment().clock,
                .raft = raft_,
                .network = context.environment().network,
                .disk = context.environment().disk,
                .peers = context,
                .reporter = context,
                .waiters = waiters_,
                .answers = context_.answers()},
               {config_.profile, config_.initial_cluster, context.identity(), raft_, context},
               std::move(stored.lineage)),
      disk_budget_({config_.wal.segment_bytes, config_.sessions, context.environment().disk, raft_,
                    wal_, snapshots_, intake_, state_.machine, state_.applied}),
      disk_limits_({disk_budget_, raft_, state_.machine, state_.applied, snapshots_, context}),
      disk_health_({raft_, wal_, snapshots_, intake_, disk_budget_, context}),
      health_({raft_, state_.applied, wal_, freshness_, disk_health_, context, context}),
      state_check_({config_.check_interval, config_.scrub_pairs, config_.unwritten_bytes_max, raft_,
                    wal_, state_.machine, state_.applied, context, context}),
      admission_({config_.request_timeout, config_.store.call_timeout, config_.unwritten_bytes_max,
                  raft_, wal_, state_.applied, disk_budget_, store_limits(), disk_health_,
                  state_.machine}),
      upgrade_({kNewestVersion, config_.request_timeout, raft_, wal_, state_.machine, context,
                waiters_,
                context.environment().random.draw({Purpose::kTermId, config_.id.value()}, 0),
                config_.clock_origin}),
      guard_({raft_, state_.machine}, stored.term_starts),
      fork_alarm_({raft_, wal_, state_.machine, context}),
      cold_start_({raft_, context}, cold_start_wait(config_, format()), context.now()),
      reported_snapshot_(state_.applied),
      counts_{.torn_tails = stored.log.torn_tails} {
  raft_.resume(doubt_ ? Index() : std::min(stored.log.commit.index, raft_.log().last_index()));
  // Recovery may have found that the WAL's last write lacks its end mark
  // (RecoveredLog::unmarked_after). Acknowledgements then wait until the WAL has rewritten the
  // mark, and has reported WriteId(1) as durable.
  if (is_end_unmarked_) held_.on_write(WriteId(1));
}

void Replication::begin(std::vector<std::string> notes, bool is_doubt_new) {
  if (wal_.format_version() < format()) {
    notes.push_back(fmt::format("the data directory is migrated from format {} to format {}",
                                wal_.format_version().value(), format().value()));
  }
  upgrade_.raise_format_for({});
  const raft::Log& log = raft_.log();
  context_.emit(Recovered{.entries = log.last_index().value() - log.base().index.value(),
                          .term = raft_.term(),
                          .snapshot = state_.applied,
                          .notes = std::move(notes)});
  if (doubt_) context_.emit(InDoubt{*doubt_, is_doubt_new});
  members_.follow();
}

// --- Inputs ---

bool Replication::admits(const Frame& frame) {
  const bool is_ours = frame.cluster == frame_cluster();
  if (is_ours) cold_start_.on_frame_from(frame.from, context_.now());
  if (has_forked()) {
    if (is_ours && std::holds_alternative<ForkNoted>(frame.body)) fork_alarm_.on_noted();
  } else if (const auto* hello = std::get_if<Hello>(&frame.body)) {
    members_.on_hello(frame, *hello);
  } else if (const auto* publish = std::get_if<Publish>(&frame.body)) {
    members_.on_publish(frame, *publish);
  } else if (const auto* form = std::get_if<Form>(&frame.body)) {
    members_.on_form(frame, *form);
  } else if (const auto* refusal = std::get_if<Refusal>(&frame.body)) {
    is_ours ? members_.on_refusal(frame, *refusal) : members_.on_other_cluster(frame);
  } else if (!wal_.is_cutting()) {  // drops frames until a loss of entries is recorded on disk
    if (is_ours) return !members_.is_foreign(frame);
    members_.on_other_cluster(frame);
  }
  return false;
}

void Replication::on_frame(Frame& frame) {
  if (const auto* fingerprint = std::get_if<Fingerprint>(&frame.body))
    return state_check_.on_fingerprint(frame.from, *fingerprint);
  if (const auto* request = std::get_if<VersionRequest>(&frame.body))
    return upgrade_.on_request(frame.from, *request);
  if (const auto* reply = std::get_if<VersionReply>(&frame.body))
    return upgrade_.on_reply(frame.from, *reply);
  if (const auto* limit = std::get_if<DiskLimit>(&frame.body))
    return disk_limits_.on_limit(frame.from, *limit);
  if (const auto* probe = std::get_if<LinkProbe>(&frame.body))
    return health_.on_probe(frame.from, *probe, context_.now());
  if (const auto* last = std::get_if<LastEntry>(&frame.body))
    return cold_start_.on_last_entry(frame.from, *last, context_.now());
  if (auto* notice = std::get_if<ForkNotice>(&frame.body))
    return fork_alarm_.on_notice(frame.from, std::move(*notice));
  if (const auto* history = std::get_if<LeaderHistory>(&frame.body)) {
    if (guard_.contradicts_commit(history->terms, history->commit)) begin_fork(frame.from);
  }
  if (std::holds_alternative<raft::Message>(frame.body)) on_raft_message(frame);
}

void Replication::on_raft_message(Frame& frame) {
  using enum HistoryGuard::Finding;
  auto& message = std::get<raft::Message>(frame.body);
  if (intake_.is_reloading() && extends_log(message)) return;  // see reload
  const HistoryGuard::Finding finding = guard_.check(frame);
  if (finding == kForeignStranger) return fork_alarm_.on_stranger(frame.from);
  if (finding == kForeignCandidate) {
    return context_.ignore(name_of(frame.from) + " asks for a vote, but " + kCandidateOfFork +
                           ": members run on "
                           "old copies of their directories. If no leader is elected, keep all "
                           "directories, and choose a side with vesperctl recover-with-data-loss");
  }
  if (!cold_start_.admits(message, context_.now())) return;
  if (finding == kLostEntries && raft_.doubt().value_or(Term()) < message.term) {
    const Index commit = std::exchange(std::get<raft::HeartbeatRequest>(message.body).commit, {});
    step(message);
    if (!raft_.is_leader()) raft_.notice_loss(commit);
  } else if (finding != kFork) {
    step(message);
  }
  if (finding == kFork || raft_.contradiction()) return begin_fork(frame.from);
  if (raft_.doubt()) follow_doubt();  // records the doubt before any further reply
}

void Replication::step(raft::Message& message) {
  if (disk_health_.takes(message, context_.now())) raft_.step(context_.now(), message);
  if (const auto* request = std::get_if<raft::AppendRequest>(&message.body))
    guard_.on_appended(request->entries);
  health_.on_message(message, context_.now());
}

void Replication::on_disk_done(storage::DiskDone done) {
  if (has_forked()) return;
  if (done.batch.ticket == kMeasureTicket) return disk_budget_.on_measured(done);
  if (done.batch.lane == storage::DiskLane::kBackground) disk_health_.end_background_wait();
  if (done.batch.ticket >= kSnapshotTickets) {
    const Status status = done.batch.ticket >= kIntakeTickets
                              ? intake_.on_disk_done(done, context_.now(), raft_)
                              : snapshots_.on_disk_done(std::move(done), context_.now(), raft_);
    if (!status.ok()) context_.stop(status.error());
    return;
  }
  if (done.batch.ticket == kLineageTicket) return members_.on_lineage_written(done.status);
  if (done.batch.ticket >= storage::kReaderTickets) {
    auto entries = reader_.on_disk_done(done);
    // Stopping is enough: the next start finds the same damage, and begins the repair.
    if (!entries.ok()) return context_.stop(entries.error());
    return raft_.entries_read(std::move(entries.value()));
  }
  const auto durable = wal_.on_disk_done(std::move(done));
  if (!durable.ok()) return context_.stop(durable.error());
  if (durable.value() == WriteId()) return;
  disk_health_.on_log_written(context_.now());
  held_.on_durable(durable.value());
  is_end_unmarked_ = false;
  raft_.persisted(context_.now(), durable.value());
}

// --- The requests of operators ---

void Replication::take(RequestId id, const PrepareStop& /*request*/) {
  if (waiters_.has(Pending::kStop))
    return context_.answers().add(id, Overloaded{Overload::kInProgress});
  waiters_.add(Pending::kStop, id, context_.now() + config_.request_timeout);
}

void Replication::take(RequestId id, const RaiseVersion& request) {
  if (waiters_.has(Pending::kRaise))
    return context_.answers().add(id, Overloaded{Overload::kInProgress});
  upgrade_.take(id, request, context_.now());
}

void Replication::read_snapshot(RequestId id, const ReadSnapshot& request) {
  const Instant now = context_.now();
  const Instant kept_until = now + config_.raft.waits.of(kPartKept);
  if (context_.stopped() ||
      !snapshots_.read_part(id, request.snapshot, request.offset, kept_until)) {
    return context_.answers().add(id, SnapshotRead());
  }
  waiters_.add_part(id, now + config_.request_timeout);
}

// The request waits until another node leads, or until the transfer has timed out.
void Replication::take(RequestId id, const MoveLeader& request) {
  const Instant now = context_.now();
  // A request may still wait for an earlier transfer, if this node was elected again since.
  if (waiters_.has(Pending::kTransfer) && !raft::transfer_target(raft_))
    waiters_.end(Pending::kTransfer, Unknown());
  if (const Status begun = raft_.transfer(now, request.to); !begun.ok()) {
    return context_.answers().add(id, Impossible{.why = begun.error().message});
  }
  waiters_.add(Pending::kTransfer, id, now + config_.request_timeout);
  context_.emit(HandsOver{.to = *raft::transfer_target(raft_), .is_stopping = request.is_stopping});
}

void Replication::follow_transfer() {
  if (raft::transfer_target(raft_)) return;
  if (raft_.is_leader()) {
    // A TimeoutNow may still arrive, so the result is unknown.
    context_.emit(HandOverFailed());
    return waiters_.end(Pending::kTransfer, Unknown());
  }
  if (const auto leader = raft_.leader()) waiters_.end(Pending::kTransfer, LeaderMoved{*leader});
}

void Replication::end_requests() {
  waiters_.expire(Instant::never());
  members_.end_requests();
}

// --- The turn ---

void Replication::decide(Instant now) {
  for (raft::Message& message : cold_start_.release(now)) step(message);
  raft_.tick(now);
  upgrade_.run_turn(now);
  cold_start_.run_turn(!members_.is_lineage_open(), now);
  fork_alarm_.run_turn(guard_.starts(), now);
  // These go on even if the disk budget has no room for puts, so that a member with a larger disk
  // can still join and become a voter.
  if (wal_.has_room(storage::Wal::Use::kClientWrite, 0)) {
    members_.publish_profiles(now);
    members_.promote_learners();
  }
  members_.begin_confirmed_change(now);
  if (waiters_.has(Pending::kTransfer)) follow_transfer();
  disk_health_.run_turn(now);
  // Admission refuses writes while the WAL has a backlog, so a slow disk does not show in the
  // commit latency. The WAL's delay is therefore reported separately.
  if (raft_.is_leader() && wal_.pending_bytes() > context_.config().unwritten_bytes_max) {
    const Duration wait = disk_health_.log_wait(now);
    if (wait > policy::kNoticeableDelay) health_.commit_latency().on_complaint({wait}, now);
  }
  health_.run_turn(now);
}

// Follows the contract of core/raft/ready.h. All calls to the observer share one NodeView, because
// Raft does not change until the committed entries are applied. Only on_applied updates that view.
// (NodeView::log_room may be outdated, but only operators read that field.)
raft::Ready* Replication::replicate(Instant now, std::size_t committed_bytes) {
  freshness_.ask(now);
  keeps_snapshots_ = !snapshots_.is_idle() || !intake_.is_idle();
  if (keeps_snapshots_) keep_snapshots(now);
  send_held(now);
  if (!raft_.collect(ready_, committed_bytes)) return nullptr;
  const NodeView& view = context_.view();
  context_.environment().observer.on_ready(view, ready_);
  if (ready_.write != WriteId()) {
    upgrade_.raise_format_for(ready_.entries);
    guard_.on_appended(ready_.entries);
    wal_.append(ready_);
    held_.on_write(ready_.write);
  }
  for (const raft::Message& message : ready_.send_now) send(view, message, now);
  for (raft::Message& message : ready_.send_after_durable) held_.hold(std::move(message));
  send_held(now);
  return &ready_;
}

void Replication::send(const NodeView& view, const raft::Message& message, Instant now) {
  context_.environment().observer.on_send(view, message);
  scratch_.clear();
  encode_raft_frame({frame_cluster(), context_.identity().incarnation, format()}, message, scratch_,
                    format() >= kVersion6 ? guard_.starts_for(message, cold_start_.has_had_leader())
                                          : kv::TermStarts());
  if (extends_log(message)) health_.commit_latency().on_sent(message, scratch_.size());
  const Duration delay = pacing_.delay(message, raft_, now);
  if (delay == Duration()) return context_.outbox().send(message.to, scratch_);
  context_.outbox().send_by(now + delay, message.to, scratch_);
}

void Replication::send_held(Instant now) {
  if (!held_.has_due()) return;
  const NodeView& view = context_.view();
  while (held_.has_due()) {
    const raft::Message message = held_.take();
    // A message of an earlier term is obsolete, and is dropped. The peer retries, as after any lost
    // message.
    if (message.term == raft_.term()) send(view, message, now);
  }
}

void Replication::on_applied(const raft::Entry& entry, kv::Verdict verdict) {
  state_check_.on_applied(entry);
  snapshots_.on_applied(entry, raft_, state_.machine);
  NodeView& view = context_.last_view();
  look_at_machine(view);
  Observer& observer = context_.environment().observer;
  if (!observer.wants_each_state_hash()) return observer.on_applied(view, entry, {verdict, {}});
  view.state_hash = state_.machine.state_hash();
  const auto hash = state_.machine.is_settled() ? std::optional(view.state_hash) : std::nullopt;
  observer.on_applied(view, entry, {verdict, hash});
}

Replication::StoreChange Replication::transfer_snapshots(Instant now) {
  for (const raft::ChunkWanted& wanted : ready_.chunks_wanted) snapshots_.read(wanted);
  for (const raft::ChunkReceived& chunk : ready_.chunks_received) take_chunk(chunk);
  // Freshness writes its commit record before `restore` below can replace Raft's log, because the
  // record must describe the log that is in the WAL.
  for (const raft::GrantedRead& read : ready_.reads) freshness_.on_granted(read);
  for (const RequestId read : ready_.lost_reads) freshness_.on_lost(read);
  if (ready_.hard_state) freshness_.repeat_fence();
  freshness_.record(now, !ready_.entries.empty());
  // Compacts only now, after `replicate` has recorded in the WAL that a snapshot replaced the log.
  if (keeps_snapshots_) wal_.compact(raft_.log().base().index);
  StoreChange change = intake_.has_whole() ? restore() : StoreChange::kNone;
  if (const auto unloaded = intake_.unloaded()) change = std::max(change, reload(*unloaded));
  return change;
}

void Replication::persist(Instant now) {
  members_.follow();
  if (doubt_ || raft_.doubt()) follow_doubt();
  const std::size_t unwritten = wal_.pending_bytes();
  disk_budget_.run_turn(now);
  const bool has_ended_segment = wal_.pending_bytes() > unwritten;
  if (has_ended_segment) freshness_.repeat_fence();
  disk_limits_.run_turn(now);
  flush_log(now);
  evict_entries(now);
  for (Snapshots::Part& part : snapshots_.take_parts())
    waiters_.end_part(part.request, SnapshotRead{std::move(part.bytes)});
  upgrade_.answer_raise();
  waiters_.expire(now);
}

void Replication::flush_log(Instant now) {
  wal_.flush();
  const auto& flight = wal_.in_flight();
  if (!flight) return disk_health_.on_log_at_rest(now);
  if (flight->ticket == observed_ticket_) return;
  observed_ticket_ = flight->ticket;
  disk_health_.on_log_moved(now);
  context_.environment().observer.on_log_submitted(context_.view(), flight->ticket, flight->last);
}

void Replication::evict_entries(Instant now) {
  for (const LogPosition needed : raft_.evict(wal_.options().cache_bytes)) reader_.request(needed);
  const bool is_awaited =
      context_.disk().has_background_work() &&
      (waits_for_snapshot() || disk_health_.lacks_room() || sends_any_snapshot(raft_));
  if (reader_.is_reading() || is_awaited) return disk_health_.on_background_wait(now);
  disk_health_.end_background_wait();
}

void Replication::conclude(Instant now) {
  members_.speak(now);
  pacing_.end_turn(raft_, now);
  roles_.end_turn(now);
  if (fatal_) return context_.stop(*fatal_);
  members_.stop_if_removed();
}

// The note keeps the node from starting again: after a restart, the node might not know that its
// last entries are committed, and would let the leader replace them.
void Replication::begin_fork(NodeId leader) {
  fork_alarm_.begin(leader, guard_.starts(), format() >= kVersion6, context_.now());
  context_.leave_note({.is_fork = true, .why = fork_alarm_.why()});
}

void Replication::report_fork(Instant now) {
  if (!fork_alarm_.notify(now)) context_.stop({ErrorCode::kDiverged, fork_alarm_.why()});
}

Instant Replication::next_deadline() const {
  if (has_forked()) return fork_alarm_.next_deadline();
  const bool cuts_log = !intake_.is_reloading() && snapshots_.has_more(raft_);
  if (cuts_log || intake_.has_more()) return context_.now();
  return std::min({raft_.next_deadline(), waiters_.next_deadline(), disk_health_.next_deadline(),
                   members_.next_deadline(), cold_start_.next_deadline()});
}

// --- The view ---

void Replication::look(NodeView& view) const {
  view.role = role_of(raft_);
  view.term = raft_.term();
  view.vote = raft_.hard_state().vote;
  view.leader = raft_.leader();
  view.commit = raft_.commit();
  view.base = raft_.log().base().index;
  view.last = raft_.log().last_index();
  view.snapshot = snapshots_.newest().last.index;
  view.snapshot_bytes = snapshots_.newest().bytes;
  view.durable = raft_.durable();
  view.is_end_unmarked = is_end_unmarked_;
  view.configuration = raft_.configurations().latest_index();
  members_.look(view);
  if (doubt_) {
    view.doubt = DoubtView{doubt_->hard_state.term, doubt_->first, doubt_->last, doubt_->where};
  } else if (view.doubt) {
    view.doubt.reset();
  }
  view.torn_tails = counts_.torn_tails;
  view.restored = counts_.restored;
  read_index_.look(view);
  view.disk_full = disk_health_.is_disk_full();
  view.ailment = health_.ailment();
  view.is_lagging = health_.is_lagging();
  view.log_full = wal_.is_full();
  view.log_room = wal_.room();
  view.state_hash = state_.machine.state_hash();
  look_at_machine(view);
  if (!has_forked()) return;
  view.role = Role::kFollower;
  view.leader.reset();
  view.is_current = false;
}

// The fields that change when an entry is applied, except the costly state hash.
void Replication::look_at_machine(NodeView& view) const {
  view.applied = state_.applied;
  view.is_current = freshness_.is_current();
  view.is_migrating = !state_.machine.is_migrated();
  view.keys = state_.machine.store().size();
  view.sessions = state_.machine.sessions().size();
  state_check_.look(view);
}

void Replication::add_memory(MemoryUse& use) const {
  use.log += raft_.log().memory() + wal_.pending_bytes() + reader_.memory();
  use.snapshots = snapshots_.memory() + intake_.memory() + raft_.chunk_memory();
}

DiskUse Replication::disk_use() const {
  DiskUse use = disk_budget_.use();
  use.store = store_limits();
  return use;
}

Result<raft::Log> Replication::read_whole_log() const {
  raft::Log whole(raft_.log().base(), {});
  const auto keep = [&whole](const raft::Entry& entry) {
    whole.append(entry);
    return true;
  };
  VESPER_TRY(reader_.scan(raft_.log(), whole.base().index, keep));
  return whole;
}

// --- Snapshots: this node's own, and the leader's, which arrives in pieces ---

void Replication::keep_snapshots(Instant now) {
  const Index before = snapshots_.newest().last.index;
  if (!intake_.is_reloading()) snapshots_.turn(now, raft_, state_.machine, wal_.index());
  intake_.give_up(state_.applied);
  intake_.turn();
  if (reported_snapshot_ == before) return;
  reported_snapshot_ = before;
  context_.emit(HasSnapshot{before, snapshots_.cause_of_newest()});
}

void Replication::take_chunk(const raft::ChunkReceived& chunk) {
  using Load = SnapshotIntake::Load;
  const kv::Store& store = state_.machine.store();
  const bool stays_small =
      raft_.log().evicted() <= state_.applied &&
      store.memory() + store.keys().history_memory() <= wal_.options().cache_bytes;
  const Status taken = intake_.take(chunk, context_.identity().cluster,
                                    stays_small ? Load::kAtOnce : Load::kFromFile);
  if (taken.ok()) return;
  if (taken.error().code == ErrorCode::kLimit) {
    fatal_ = taken.error();
    return;
  }
  raft_.chunk_refused(chunk.snapshot);
  context_.ignore("a piece of the snapshot up to entry " +
                  std::to_string(chunk.snapshot.last.index.value()) + ": " + taken.error().message);
}

// Frees the store, to make room for loading the leader's snapshot. After that, Raft must not reject
// the snapshot, as it would if this node committed up to the snapshot or were elected. Neither can
// happen: the log lacks the snapshot's last entry, and on_frame drops new entries during the
// reload.
Replication::StoreChange Replication::reload(const raft::SnapshotId& id) {
  if (raft_.log().contains(id.last) || id.last.index <= raft_.commit() || raft_.is_leader()) {
    raft_.chunk_refused(id);
    snapshots_.discard(id);
    intake_.skip_unloaded();
    return StoreChange::kNone;
  }
  intake_.reload(state_.machine.take_records());
  return StoreChange::kFreed;
}

// Called right after a Ready was carried out, as Raft::restore requires.
Replication::StoreChange Replication::restore() {
  const bool has_store = !intake_.is_reloading();
  SnapshotIntake::Whole whole = intake_.take_whole();
  if (!raft_.restore(context_.now(), whole.id, whole.configuration)) {
    VESPER_CHECK(has_store);
    snapshots_.discard(whole.id);
    intake_.retire(std::move(whole.machine));
    return StoreChange::kNone;
  }
  intake_.retire(std::exchange(state_.machine, std::move(whole.machine)));
  state_.applied = whole.id.last.index;
  guard_.on_restored();
  ++counts_.restored;
  snapshots_.on_installed(whole.id, whole.log_bytes);
  members_.on_restored(state_.applied);
  context_.environment().observer.on_restored(context_.view(), whole.id.last,
                                              state_.machine.state_hash());
  return StoreChange::kReplaced;
}

// --- Doubt: the disk has lost a part of the log (core/raft/doubt.cc) ---

// Records that this node is in doubt, after the leader's messages have shown that the disk lost
// entries. If the node stops before this record is durable, the leader's messages will reveal the
// loss again after the restart.
void Replication::begin_doubt() {
  const Index last = raft_.log().last_index();
  storage::Doubt doubt{
      .hard_state = {.term = *raft_.doubt(), .vote = std::nullopt},
      .first = raft_.forgotten() > last ? last.next() : raft_.commit().next(),
      .last = raft_.forgotten(),
      .where = (raft_.forgotten() > last ? "the log ends with entry " + std::to_string(last.value())
                                         : "the log has entries that the leader has replaced") +
               ", and this node had acknowledged entries up to " +
               std::to_string(raft_.forgotten().value()) +
               ": its disk lost what it said was synced, or its data directory is an older copy",
      .cut = {},
      .may_lack_votes = true};
  if (doubt_) {
    doubt.first = std::min(doubt.first, doubt_->first);
    doubt.last = std::max(doubt.last, doubt_->last);
  }
  doubt_ = std::move(doubt);
  wal_.begin_doubt(*doubt_);
  context_.emit(InDoubt{*doubt_, true});
}

void Replication::follow_doubt() {
  if (raft_.doubt()) {
    if (!doubt_ || doubt_->hard_state.term < *raft_.doubt()) begin_doubt();
    return;
  }
  // The lost entries are restored and durable: the next start need not know of the doubt.
  doubt_.reset();
  wal_.end_doubt();
  context_.emit(DoubtOver{raft_.commit()});
}

}  // namespace vesper::node
