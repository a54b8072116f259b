#include "core/node/running.h"

#include "core/node/node.h"

namespace vesper::node {

namespace {

// An idle node frees compacted history at leisure, and so it sweeps if nobody waits for that.
constexpr Duration kFreeingPause = Duration::milliseconds(1);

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

}  // namespace

Role role_of(const raft::Raft& raft) {
  if (raft.is_leader()) return Role::kLeader;
  const auto* candidate = std::get_if<raft::Candidate>(&raft.role());
  if (candidate == nullptr) return Role::kFollower;
  return candidate->pre_vote ? Role::kPreCandidate : Role::kCandidate;
}

// --- Start ---

Running::Running(Node& node, const NodeConfig& config, const Clock& clock, StoredState stored)
    : node_(node),
      answers_(node.answers()),
      snapshots_(std::move(stored.snapshots)),
      intake_(node.environment().disk, config.sessions, config.store.memory_limit),
      machine_(std::move(stored.machine)),
      applied_(snapshots_.newest().last.index),
      wal_(std::move(stored.log.wal)),
      reader_(node.environment().disk, wal_),
      is_end_unmarked_(stored.log.unmarked_after.has_value()),
      doubt_(std::move(stored.log.doubt)),
      raft_(raft_config(config, node.environment().random, std::move(stored.members)),
            stored.log.hard_state, stored.log.whole(), node.now(), snapshots_.newest(),
            raft_doubt(doubt_), stored.log.unmarked_after),
      freshness_({raft_, wal_, applied_, read_index_, waiters_}, stored.log.commit),
      members_({.addresses = config.addresses,
                .is_joining = config.is_joining(),
                .request_timeout = config.request_timeout,
                .hello_interval = config.hello_interval,
                .identity = node.identity(),
                .clock = clock,
                .raft = raft_,
                .network = node.environment().network,
                .disk = node.environment().disk,
                .peers = node,
                .reporter = node,
                .waiters = waiters_,
                .answers = answers_},
               {config.profile, config.initial_cluster, node.identity(), machine_, raft_, node},
               std::move(stored.lineage)),
      disk_health_({raft_, wal_, snapshots_, intake_, node}),
      state_check_({config.check_interval, config.scrub_pairs, config.unwritten_bytes_max, raft_,
                    wal_, machine_, applied_, node, node}),
      budget_({config.store, raft_, machine_, node}),
      writes_(
          {config.store, clock, raft_, machine_, applied_, *this, node, node, answers_, budget_},
          node.environment().random),
      reads_({config.store, config.raft.heartbeat_interval, clock, machine_, applied_, freshness_,
              read_index_, answers_}),
      compactor_({config.store, raft_, machine_.store(), applied_, *this, budget_}),
      keep_alives_({config.store, clock, raft_, *this, answers_}, node.environment().random),
      lease_timers_(
          {config.store, clock, raft_, machine_.store(), applied_, read_index_, *this, *this}),
      watches_({config.store, config.raft.election_timeout_max, clock, machine_.store(), answers_}),
      reported_{.role = Role::kFollower, .term = raft_.term(), .leader = {}},
      reported_snapshot_(applied_),
      counts_{.torn_tails = stored.log.torn_tails} {
  raft_.resume(doubt_ ? Index() : std::min(stored.log.commit.index, raft_.log().last_index()));
  if (is_end_unmarked_) held_.on_write(WriteId(1));  // acknowledgements wait for the last mark
}

void Running::begin(std::vector<std::string> notes, bool is_doubt_new) {
  if (format() == kVersion1) {
    // The other files stay as they are, so a crash leaves a whole directory of either format.
    raise_format(kVersion3);
    notes.emplace_back("the data directory is migrated from format 1 to format 3");
  }
  raise_format_for({});
  const raft::Log& log = raft_.log();
  node_.emit(Recovered{.entries = log.last_index().value() - log.base().index.value(),
                       .term = raft_.term(),
                       .snapshot = applied_,
                       .notes = std::move(notes)});
  if (doubt_) node_.emit(InDoubt{*doubt_, is_doubt_new});
  members_.follow();
}

// --- Inputs ---

void Running::on_frame(Frame& frame) {
  if (const auto* hello = std::get_if<Hello>(&frame.body)) return members_.on_hello(frame, *hello);
  if (const auto* publish = std::get_if<Publish>(&frame.body))
    return members_.on_publish(frame, *publish);
  if (const auto* form = std::get_if<Form>(&frame.body)) return members_.on_form(frame, *form);
  const bool is_ours = frame.cluster == frame_cluster();
  if (const auto* refusal = std::get_if<Refusal>(&frame.body))
    return is_ours ? members_.on_refusal(frame, *refusal) : members_.on_other_cluster(frame);
  if (wal_.is_cutting()) return;  // a doubt is not durable yet: the sender will try again
  if (!is_ours) return members_.on_other_cluster(frame);
  if (members_.is_foreign(frame)) return;
  if (const auto* fingerprint = std::get_if<Fingerprint>(&frame.body)) {
    return state_check_.on_fingerprint(frame.from, *fingerprint);
  }
  if (const auto* forward = std::get_if<Forward>(&frame.body)) {
    return writes_.on_forward(frame.from, forward->command.view());
  }
  if (auto* request = std::get_if<LeaseRequest>(&frame.body)) {
    return lease_timers_.on_request(frame.from, std::move(*request));
  }
  if (auto* reply = std::get_if<LeaseReply>(&frame.body)) return keep_alives_.on_reply(*reply);
  if (const auto* request = std::get_if<VersionRequest>(&frame.body)) {
    version_requests_[frame.from] = request->poll;
    return;
  }
  if (const auto* reply = std::get_if<VersionReply>(&frame.body)) {
    if (version_poll_) version_poll_->on_reply(frame.from, *reply);
    return;
  }
  if (const auto* limit = std::get_if<MemoryLimit>(&frame.body))
    return budget_.on_limit(frame.from, *limit);
  auto& message = std::get<raft::Message>(frame.body);
  if (intake_.is_reloading() && extends_log(message)) return;  // see reload
  if (!wal_.is_limited() || disk_health_.takes(message)) raft_.step(node_.now(), message);
  if (raft_.contradiction()) stop_contradicted();
  if (raft_.doubt()) follow_doubt();  // recorded before the next message is answered
}

void Running::on_disk_done(storage::DiskDone done) {
  if (done.batch.lane == storage::DiskLane::kBackground) disk_health_.end_background_wait();
  if (done.batch.ticket >= kSnapshotTickets) {
    const Status status = done.batch.ticket >= kIntakeTickets
                              ? intake_.on_disk_done(done, node_.now(), raft_)
                              : snapshots_.on_disk_done(std::move(done), node_.now(), raft_);
    if (!status.ok()) node_.stop(status.error());
    return;
  }
  if (done.batch.ticket == kLineageTicket) return members_.on_lineage_written(done.status);
  if (done.batch.ticket >= storage::kReaderTickets) {
    auto entries = reader_.on_disk_done(done);
    // The next start finds the damage too, and has it repaired.
    if (!entries.ok()) return node_.stop(entries.error());
    return raft_.entries_read(std::move(entries.value()));
  }
  const auto durable = wal_.on_disk_done(std::move(done));
  if (!durable.ok()) return node_.stop(durable.error());
  if (durable.value() == WriteId()) return;
  held_.on_durable(durable.value());
  is_end_unmarked_ = false;
  raft_.persisted(node_.now(), durable.value());
}

// --- The turn ---

void Running::run_turn(Instant now) {
  raft_.tick(now);
  follow_version(now);
  if (!disk_health_.is_disk_full()) {
    members_.publish_profiles(now);
    members_.promote_learners();
  }
  members_.begin_confirmed_change(now);
  if (waiters_.has(Pending::kTransfer)) follow_transfer();
  disk_health_.run_turn(now);
  budget_.run_turn(now);
  compactor_.run_turn(now);
  keep_alives_.send(now);
  lease_timers_.run_turn(now);
  writes_.send(now);
  reads_.ask(now);
  freshness_.ask(now);
  const bool keeps_snapshots = !snapshots_.is_idle() || !intake_.is_idle();
  if (keeps_snapshots) keep_snapshots(now);
  send_held(now);
  // One Ready a turn: after a restart there may be many committed entries to apply, and a leader
  // must send heartbeats in between. (next_deadline says that more is due.)
  if (raft_.collect(ready_, room_to_apply())) {
    carry_out(now);
  } else if (!unapplied_.empty()) {
    node_.view();  // for the observer
    apply_committed();
  }
  freshness_.record(now, !ready_.entries.empty());
  // Not earlier: carry_out writes to the log that an installed snapshot replaced it.
  if (keeps_snapshots) wal_.compact(raft_.log().base().index);
  if (intake_.has_whole()) restore();
  if (const auto unloaded = intake_.unloaded()) reload(*unloaded);
  members_.follow();
  if (doubt_ || raft_.doubt()) follow_doubt();
  flush_log(now);
  evict_entries(now);
  if (snapshots_.has_parts()) serve_snapshots();
  answer_raise();
  work_on_store(now);
  members_.speak(now);
  pacing_.end_turn(raft_, now);
  report_role();
  if (fatal_) return node_.stop(*fatal_);
  members_.stop_if_removed();
}

// Carries out one Ready by its contract (core/raft/ready.h). Raft does not change meanwhile, so all
// calls to the observer share one view. Only applying an entry updates it. (The log's room may be
// outdated, but only operators read it.)
void Running::carry_out(Instant now) {
  const NodeView& view = node_.view();
  node_.environment().observer.on_ready(view, ready_);
  if (ready_.write != WriteId()) {
    raise_format_for(ready_.entries);
    wal_.append(ready_);
    held_.on_write(ready_.write);
  }
  for (const raft::Message& message : ready_.send_now) send(view, message, now);
  for (raft::Message& message : ready_.send_after_durable) held_.hold(std::move(message));
  send_held(now);
  for (raft::Entry& entry : ready_.committed) {
    unapplied_memory_ += unapplied_.emplace_back(std::move(entry)).memory();
  }
  apply_committed();
  for (const raft::ChunkWanted& wanted : ready_.chunks_wanted) snapshots_.read(wanted);
  for (const raft::ChunkReceived& chunk : ready_.chunks_received) take_chunk(chunk);
  for (const raft::GrantedRead& read : ready_.reads) {
    lease_timers_.on_granted(read);
    reads_.on_granted(read);
    freshness_.on_granted(read);
  }
  for (const RequestId read : ready_.lost_reads) {
    lease_timers_.on_lost(read);
    reads_.on_lost(read);
    freshness_.on_lost(read);
  }
}

void Running::send_frame(NodeId to, FrameBody body) {
  if (to != raft_.id()) return node_.send_frame(to, std::move(body));
  if (const auto* reply = std::get_if<LeaseReply>(&body)) return keep_alives_.on_reply(*reply);
  lease_timers_.on_request(to, std::get<LeaseRequest>(std::move(body)));
}

void Running::send(const NodeView& view, const raft::Message& message, Instant now) {
  node_.environment().observer.on_send(view, message);
  scratch_.clear();
  encode_raft_frame({frame_cluster(), node_.identity().incarnation, format()}, message, scratch_);
  const Duration delay = pacing_.delay(message, raft_, now);
  if (delay == Duration()) return node_.outbox().send(message.to, scratch_);
  node_.outbox().send_by(now + delay, message.to, scratch_);
}

void Running::send_held(Instant now) {
  if (!held_.has_due()) return;
  const NodeView& view = node_.view();
  while (held_.has_due()) {
    const raft::Message message = held_.take();
    // A message of an earlier term is dropped: nobody counts it any more. As after any loss, its
    // receiver asks again.
    if (message.term == raft_.term()) send(view, message, now);
  }
}

void Running::flush_log(Instant now) {
  wal_.flush();
  const auto& flight = wal_.in_flight();
  if (!flight) return disk_health_.on_log_at_rest(now);
  if (flight->ticket == observed_ticket_) return;
  observed_ticket_ = flight->ticket;
  disk_health_.on_log_moved(now);
  node_.environment().observer.on_log_submitted(node_.view(), flight->ticket, flight->last);
}

void Running::evict_entries(Instant now) {
  for (const LogPosition needed : raft_.evict(wal_.options().cache_bytes)) reader_.request(needed);
  if (reader_.is_reading() || waits_for_snapshot()) return disk_health_.on_background_wait(now);
  disk_health_.end_background_wait();
}

// The cache is counted in full, so entries that are also in unapplied_ count twice.
std::uint64_t Running::log_memory() const {
  return raft_.log().memory() + unapplied_memory_ + wal_.pending_bytes() + reader_.memory();
}

Result<raft::Log> Running::read_whole_log() const {
  raft::Log whole(raft_.log().base(), {});
  const auto keep = [&whole](const raft::Entry& entry) {
    whole.append(entry);
    return true;
  };
  VESPER_TRY(reader_.scan(raft_.log(), whole.base().index, keep));
  return whole;
}

void Running::apply_committed() {
  const std::uint64_t slice = node_.config().store.slice_keys;
  kv::Work work(slice);
  std::size_t entries = 0;
  for (; entries < limits::kCommittedEntries && !unapplied_.empty(); ++entries) {
    if (!work.is_left() || waits_for_disk() || !apply(unapplied_.front(), work)) break;
    const ByteView done = unapplied_.front().payload();
    kv::is_call(done) ? work.spend_decoding(done.size()) : work.spend_bytes(done.size());
    unapplied_memory_ -= unapplied_.front().memory();
    unapplied_.pop_front();
  }
  // Freeing must keep up with the writes. But it does not delay a large change: others wait for it.
  kv::Work freeing(entries == 0 ? 0 : 2 * std::max<std::uint64_t>(entries, slice - work.left()));
  machine_.free(oldest_revision(), freeing);
  // The leader keeps the store within the memory of the voters, and this node may be none.
  const std::uint64_t limit = node_.config().store.memory_limit;
  const kv::Table& table = machine_.store().keys();
  const std::uint64_t held =
      machine_.store().memory() + table.history_memory() - table.tombstone_memory();
  if (held > store_room(limit)) fatal_ = does_not_fit("the store", {held, held}, limit);
}

// False: not done. The work is used up, it waits for a sweep or for memory, or it is unreadable.
bool Running::apply(const raft::Entry& entry, kv::Work& work) {
  VESPER_CHECK(entry.index() == applied_.next());
  const auto& [origin, lease, compacts] = machine_.last_call();
  if (!machine_.is_busy() && !machine_.is_settled() &&
      (snapshots_.is_postponed() || !machine_.may_begin(entry.payload()))) {
    return false;
  }
  if (!machine_.is_busy() && budget_.must_pause()) return false;
  kv::Verdict verdict = kv::Verdict::kNone;
  if (entry.kind() == raft::EntryKind::kCommand && !machine_.is_busy()) {
    const auto begun = machine_.begin(entry.index(), entry.shared_payload());
    if (!begun.ok()) {
      fatal_ = unreadable_entry(entry, begun.error());
      return false;
    }
    verdict = begun.value();
    if (origin) writes_.on_judged(*origin, verdict);
  }
  if (machine_.is_busy()) {
    const bool is_awaited = origin && writes_.awaits(*origin);
    if (!is_awaited) machine_.execution().drop_outcome();
    machine_.go_on(work);
    if (machine_.is_busy()) return false;
    verdict = kv::Verdict::kApplied;
    if (is_awaited) writes_.on_done(answer_of(machine_.execution(), entry.index()));
    if (lease != 0) lease_timers_.on_lease(lease);
    if (origin && compacts) {
      const auto failure = machine_.execution().failure();
      if (!failure || failure == kv::Failure::kCompacted)
        compactor_.on_client_compaction(node_.now());
    }
  }
  on_applied(entry, verdict);
  return true;
}

void Running::on_applied(const raft::Entry& entry, kv::Verdict verdict) {
  applied_ = entry.index();
  state_check_.on_applied(entry);
  snapshots_.on_applied(entry, raft_, machine_);
  NodeView& view = node_.last_view();
  look_at_machine(view);
  const auto hash = machine_.is_settled() ? std::optional(view.state_hash) : std::nullopt;
  node_.environment().observer.on_applied(view, entry, {verdict, hash});
  writes_.on_applied(entry.position(), verdict);
}

void Running::work_on_store(Instant now) {
  const StoreOptions& options = node_.config().store;
  expire_calls(now);
  if (intake_.is_reloading()) {
    next_slice_ = Instant::never();
    return watches_.expire(now);
  }
  // If so, one more turn follows its end, for a snapshot that has waited.
  const bool sweeps = machine_.store().keys().is_sweeping();
  const bool hurries = sweeps && (!unapplied_.empty() || watches_.has_streams());
  machine_.sweep(kv::Work(hurries ? options.slice_keys : options.slice_keys / 8 + 1));
  const bool is_tight = budget_.is_tight();
  if (is_tight) reads_.release_history();
  const bool has_reads = reads_.serve();
  const bool has_watches = watches_.serve(now, raft_.leader());
  watches_.expire(now);
  const bool has_leases = lease_timers_.serve(now);
  if (is_tight) watches_.end_grace();
  kv::Work work(is_tight ? 2 * options.slice_keys : options.slice_keys / 16 + 1);
  const bool has_garbage = machine_.free(oldest_revision(), work);
  const bool resumes = watches_.pause_long_reads(budget_.awaits_freeing());
  next_slice_ = has_garbage || sweeps ? now + kFreeingPause : Instant::never();
  const bool may_apply =
      !unapplied_.empty() && !waits_for_disk() && (machine_.is_busy() || !budget_.must_pause());
  if (has_reads || has_watches || resumes || has_leases || hurries || may_apply ||
      (is_tight && has_garbage))
    next_slice_ = now + options.slice_pause;
}

void Running::expire_calls(Instant now) {
  waiters_.expire(now);
  writes_.expire(now);
  reads_.expire(now);
  keep_alives_.expire(now);
}

void Running::report_role() {
  const Reported current{role_of(raft_), raft_.term(), raft_.leader()};
  if (current == reported_) return;
  reported_ = current;
  node_.emit(RoleChanged());
}

Instant Running::next_deadline() const {
  const bool cuts_log = !intake_.is_reloading() && snapshots_.has_more(raft_);
  if ((raft_.has_more_committed() && room_to_apply() > 0) || cuts_log || intake_.has_more()) {
    return node_.now();
  }
  return std::min({raft_.next_deadline(), waiters_.next_deadline(), disk_health_.next_deadline(),
                   writes_.next_deadline(), reads_.next_deadline(), keep_alives_.next_deadline(),
                   watches_.next_deadline(), members_.next_deadline(), next_slice_});
}

// --- The view ---

void Running::look(NodeView& view) const {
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
  view.log_full = wal_.is_full();
  view.log_room = wal_.room();
  look_at_machine(view);
}

MemoryUse Running::memory() const {
  MemoryUse use = budget_.use();
  use.log = log_memory();
  use.snapshots = snapshot_memory();
  use.reads = reads_.memory();
  return use;
}

// The fields that change when an entry is applied.
void Running::look_at_machine(NodeView& view) const {
  view.applied = applied_;
  view.is_current = freshness_.is_current();
  view.state_hash = machine_.state_hash();
  view.keys = machine_.store().size();
  view.sessions = machine_.sessions().size();
  state_check_.look(view);
}

// --- Snapshots: this node's own, and the leader's, which arrives in pieces ---

void Running::keep_snapshots(Instant now) {
  const Index before = snapshots_.newest().last.index;
  if (!intake_.is_reloading()) snapshots_.turn(now, raft_, machine_, wal_.index());
  intake_.give_up(applied_);
  intake_.turn();
  if (reported_snapshot_ == before) return;
  reported_snapshot_ = before;
  node_.emit(HasSnapshot{before});
}

void Running::take_chunk(const raft::ChunkReceived& chunk) {
  using Load = SnapshotIntake::Load;
  const kv::Store& store = machine_.store();
  const bool stays_small =
      raft_.log().evicted() <= applied_ &&
      store.memory() + store.keys().history_memory() <= wal_.options().cache_bytes;
  const Status taken =
      intake_.take(chunk, node_.identity().cluster, stays_small ? Load::kAtOnce : Load::kFromFile);
  if (taken.ok()) return;
  if (taken.error().code == ErrorCode::kLimit) {
    fatal_ = taken.error();
    return;
  }
  raft_.chunk_refused(chunk.snapshot);
  node_.ignore("a piece of the snapshot up to entry " +
               std::to_string(chunk.snapshot.last.index.value()) + ": " + taken.error().message);
}

// Gives up the store, so Raft must accept the snapshot later. It will: the log lacks a committed
// entry and takes no entries meanwhile, so this node can neither commit that far nor be elected.
void Running::reload(const raft::SnapshotId& id) {
  if (raft_.log().contains(id.last) || id.last.index <= raft_.commit() || raft_.is_leader()) {
    raft_.chunk_refused(id);
    snapshots_.discard(id);
    return intake_.skip_unloaded();
  }
  reads_.on_restored();
  intake_.reload(machine_.take_records());
}

// Called right after carry_out, as Raft::restore requires.
void Running::restore() {
  const bool has_store = !intake_.is_reloading();
  SnapshotIntake::Whole whole = intake_.take_whole();
  if (!raft_.restore(node_.now(), whole.id, whole.configuration)) {
    VESPER_CHECK(has_store);
    snapshots_.discard(whole.id);
    intake_.retire(std::move(whole.machine));
    return;
  }
  intake_.retire(std::exchange(machine_, std::move(whole.machine)));
  applied_ = whole.id.last.index;
  unapplied_.clear();
  unapplied_memory_ = 0;
  writes_.on_restored();
  reads_.on_restored();
  ++counts_.restored;
  snapshots_.on_installed(whole.id, whole.log_bytes);
  members_.on_restored(applied_);
  node_.environment().observer.on_restored(node_.view(), whole.id.last, machine_.state_hash());
}

// --- Doubt: the disk has lost a part of the log. Raft keeps the node from deciding anything ---

// The leader's messages show that this node's disk lost entries. If the node stops before the doubt
// is durable, they will show it again after the restart.
void Running::begin_doubt() {
  const Index last = raft_.log().last_index();
  storage::Doubt doubt{
      .hard_state = {.term = *raft_.doubt(), .vote = std::nullopt},
      .first = last.next(),
      .last = raft_.forgotten(),
      .where = "the log ends with entry " + std::to_string(last.value()) +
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
  node_.emit(InDoubt{*doubt_, true});
}

void Running::follow_doubt() {
  if (raft_.doubt()) {
    if (!doubt_ || doubt_->hard_state.term < *raft_.doubt()) begin_doubt();
    return;
  }
  // The lost entries are restored and durable: the next start need not know of the doubt.
  doubt_.reset();
  wal_.end_doubt();
  node_.emit(DoubtOver{raft_.commit()});
}

// This node's entry may be the last copy of an acknowledged write. After a restart the node would
// not know that the entry is committed, and would let the leader replace it.
void Running::stop_contradicted() {
  const raft::Raft::Contradiction& found = *raft_.contradiction();
  const auto text = [](LogPosition position) {
    return "entry " + std::to_string(position.index.value()) + " of term " +
           std::to_string(position.term.value());
  };
  node_.stop_for_good(
      text(found.committed) + " is committed here, and n" + std::to_string(found.leader.value()) +
      ", leader of term " + std::to_string(raft_.term().value()) + ", has " + text(found.offered) +
      " in its place: nodes that voted for it had lost acknowledged entries. Nothing was "
      "overwritten; this directory may hold the only copy. Keep it, compare the logs with "
      "`vesperctl wal dump`, and replace this node");
}

}  // namespace vesper::node
