#include "core/node/store_driver.h"

#include "core/store/cost.h"

namespace vesper::node {

namespace {

// The pause between two slices of background work: freeing history, or a sweep (the incremental
// part of a large range delete) that nobody waits for.
constexpr FixedWait kFreeingPause{WaitKind::kFreeing, Duration::milliseconds(1)};

// Requires: the operation is a range of one key.
Answer answer_to_get(kv::Execution& execution, Index applied) {
  if (const auto failure = execution.failure()) return Failed{*failure, applied};
  const kv::Outcome outcome = execution.take_outcome();
  const std::vector<kv::Record>& found = std::get<kv::Ranged>(outcome.parts.front()).records;
  if (found.empty()) return Got();
  return Got{found.front().shared_value(), found.front().form() == kv::Form::kJson};
}

}  // namespace

StoreDriver::StoreDriver(Context& context, AppliedState& state, Replication& replication)
    : context_(context),
      replication_(replication),
      machine_(state.machine),
      applied_(state.applied),
      backups_({options_, context.config().snapshots.io_bytes(), clock_, machine_,
                [this](BackupImage::Form form) { return capture(form); }, answers_,
                raft_.config().waits}),
      budget_({options_, raft_, machine_,
               [this] { return backups_.empty() ? 0 : backups_.excess_memory(); }, context}),
      writes_({options_, clock_, raft_, machine_, applied_, *this, context, answers_, budget_},
              context.environment().random),
      forwards_({options_, clock_, raft_, machine_, applied_, *this, context, budget_}),
      reads_({options_, policy::kReadRetry.in(raft_.config()), clock_, machine_, applied_,
              replication.freshness(), replication.read_index(), answers_}),
      compactor_({options_, raft_, machine_.store(), applied_, *this, budget_, context}),
      keep_alives_({options_, clock_, raft_, *this, answers_}, context.environment().random),
      lease_timers_(
          {options_, clock_, raft_, machine_, applied_, replication.read_index(), *this, *this}),
      watches_({options_, raft_.config(), clock_, machine_.store(), answers_}) {
  budget_.on_disk_room(replication_.store_limits().size);
}

void StoreDriver::on_pressure(MemoryPressure pressure) {
  reads_.delay_long_reads(pressure.has_unread_replies);
  budget_.on_pressure(pressure);
}

// --- Frames ---

bool StoreDriver::on_frame(NodeId from, FrameBody& body) {
  if (const auto* forward = std::get_if<Forward>(&body)) {
    replication_.health().commit_latency().on_traffic(forward->command.size());
    forwards_.on_forward(from, forward->command.view());
  } else if (auto* request = std::get_if<LeaseRequest>(&body)) {
    lease_timers_.on_request(from, std::move(*request));
  } else if (const auto* reply = std::get_if<LeaseReply>(&body)) {
    keep_alives_.on_reply(*reply);
  } else if (const auto* limit = std::get_if<MemoryLimit>(&body)) {
    budget_.on_limit(from, *limit);
  } else {
    return false;
  }
  return true;
}

void StoreDriver::send_frame(NodeId to, FrameBody body) {
  if (to != raft_.id()) return context_.send_frame(to, std::move(body));
  on_frame(to, body);
}

// --- Calls ---

void StoreDriver::take(RequestId id, const Call& call) {
  const ByteView bytes = as_bytes(call.operation);
  kv::Operation operation;
  std::optional<kv::Failure> failure =
      kv::decode_operation(bytes, operation, options_.request_limits());
  if (!failure && kv::has_duplicate_key(operation)) failure = kv::Failure::kDuplicateKey;
  if (failure) return answers_.add(id, Failed{*failure, applied_});
  if (!machine_.rules().has_least_versions && kv::has_least_version(operation))
    return answers_.add(id, Impossible{"a put that sets a key's version needs cluster version 6"});
  if (!machine_.rules().has_own_leases && kv::least_ttl(operation) != 0)
    return answers_.add(id, Impossible{"a put with a ttl needs cluster version 7"});
  // A follower itself refuses a write that is too large for the disks, because the leader would
  // drop the forwarded write without an answer.
  const std::uint64_t room = replication_.store_limits().put;
  if (bytes.size() > room && !raft_.is_leader() &&
      (kv::has_put(operation) || (room == 0 && std::holds_alternative<kv::Grant>(operation.what))))
    return answers_.add(id, DiskFull());
  const kv::Access access = kv::access_of(operation);
  if (access == kv::Access::kWrite)
    return writes_.add(
        id, {Writes::Kind::kCall, bytes, options_.call_timeout, kv::has_put(operation), call.caller,
             call.requester, kv::scan_cost(operation, machine_.store().keys())});
  reads_.add(id, bytes, access, call.caller, call.requester);
}

void StoreDriver::take(RequestId id, const Cancel& cancel) {
  writes_.cancel(cancel.call);
  reads_.cancel(cancel.call);
  answers_.add(id, Cancelled());
}

void StoreDriver::take(RequestId id, const OpenStream& request) {
  if (!replication_.freshness().is_current()) return answers_.add(id, Rejected());
  watches_.take(id, request);
}

// --- Snapshots and backups ---

void StoreDriver::take(RequestId id, const MakeSnapshot& request) {
  if (request.is_local) {
    if (!replication_.freshness().is_current()) return answers_.add(id, Rejected());
    return answers_.add(id, promise_snapshot(applied_));
  }
  // An empty linearizable read ensures that the snapshot has all acknowledged writes. That works
  // even if RBAC denies the read.
  const auto promise = [this](kv::Execution&, Index applied) { return promise_snapshot(applied); };
  reads_.add_without_retry(id, {kv::Transaction()}, {}, context_.config().request_timeout, promise);
}

SnapshotPromised StoreDriver::promise_snapshot(Index applied) {
  replication_.want_snapshot(applied);
  promised_ = applied;
  return {applied};
}

void StoreDriver::take(RequestId id, const ReadSnapshot& request) {
  if (!backups_.take(id, request)) replication_.read_snapshot(id, request);
}

void StoreDriver::take(RequestId id, const OpenBackup& request) {
  if (!context_.view().is_current || !machine_.rules().has_revisions)
    return answers_.add(id, Rejected());
  backups_.take(id, request);
}

BackupImage StoreDriver::capture(BackupImage::Form form) const {
  const storage::SnapshotHeader end{.cluster = context_.identity().cluster,
                                    .last = raft_.log().position_at(applied_),
                                    .log_bytes = replication_.log_bytes()};
  return {end, raft_.configurations().at(applied_), machine_, form};
}

StoreDriver::Urgency StoreDriver::serve_backups(Instant now) {
  if (promised_ && context_.view().snapshot >= *promised_) promised_.reset();
  if (promised_ && context_.view().disk_full) {
    promised_.reset();
    backups_.offer();
  }
  if (backups_.empty()) return Urgency::kNone;
  if (!raft_.is_leader() && unapplied_.empty()) backups_.on_write_admitted();
  if (!unapplied_.empty() && budget_.must_pause(unapplied_.front().payload()))
    backups_.on_write_delayed(now);
  backups_.expire(now, budget_.is_tight());
  return backups_.serve() ? Urgency::kAtOnce : Urgency::kNone;
}

// A stopped node sends no heartbeats that long work could delay. So the entry in progress is
// completed in one step.
void StoreDriver::serve_only_backups(Instant now) {
  kv::Work work = kv::Work::unlimited();
  machine_.sweep(work);
  if (machine_.is_busy()) {
    machine_.go_on(work);
    applied_ = applied_.next();
    machine_.sweep(work);
  }
  VESPER_CHECK(machine_.is_settled());
  backups_.expire(now, false);
  next_slice_ = backups_.serve() ? now : Instant::never();
}

// --- The REST endpoint /request, whose clients find the leader and retry by themselves ---

void StoreDriver::take(RequestId id, const Get& get) {
  VESPER_CHECK(!get.key.empty() && get.key.size() <= limits::kKeyBytes);
  reads_.add_without_retry(id, {kv::Range{{get.key, {}}}}, get.caller,
                           context_.config().request_timeout, answer_to_get);
}

void StoreDriver::take(RequestId id, const Put& put) {
  const kv::Store& store = machine_.store();
  scratch_.clear();
  kv::encode_put(as_bytes(put.key), as_bytes(put.value), scratch_, put.once,
                 put.is_json ? kv::Form::kJson : kv::Form::kText, store.users().for_log(put.caller),
                 budget_.keys_max());
  writes_.add(id, {Writes::Kind::kPut,
                   scratch_,
                   context_.config().request_timeout,
                   /*has_put=*/true,
                   {},
                   put.requester});
}

void StoreDriver::take(RequestId id, const Register& request) {
  scratch_.clear();
  kv::encode_register(scratch_, request.owner);
  writes_.add(id, {Writes::Kind::kRegister, scratch_, context_.config().request_timeout});
}

// --- Proposing ---

// The leader's own commands, such as compactions, are proposed before the clients' writes, because
// they make room for those writes.
void StoreDriver::decide(Instant now) {
  budget_.run_turn(now);
  compactor_.run_turn(now);
  keep_alives_.send(now);
  lease_timers_.run_turn(now);
  forwards_.run_turn(now);
  writes_.send(now);
  reads_.ask(now);
  if (budget_.is_tight() && replication_.raft().is_leader()) replication_.on_lack_of_memory();
  // A follower tests its uplink once a write has waited for an election timeout. If requests time
  // out sooner, a write that is about to time out must start that test.
  Workload forwarded = writes_.on_their_way(now);
  if (forwarded.time >= context_.config().shorter_timeout() * policy::kCommitWaitOfTimeout)
    forwarded.time = std::max(forwarded.time, context_.config().raft.election_timeout_min);
  replication_.health().on_forwarded(forwarded, now);
  replication_.health().commit_latency().on_served(answers_.total, all_work());
}

std::optional<Answer> StoreDriver::propose(Proposal proposal, Instant now) {
  if (proposal.has_put && !backups_.empty())
    budget_.is_tight() ? backups_.on_write_delayed(now) : backups_.on_write_admitted();
  return replication_.admission().admit(
      proposal, {unapplied_.size(), room_to_apply(), unapplied_memory_, budget_}, now);
}

// --- Applying ---

void StoreDriver::apply(raft::Ready* ready) {
  if (ready == nullptr) {
    if (unapplied_.empty()) return;
    context_.view();  // refreshes the view that the observer gets
    return apply_slice();
  }
  for (raft::Entry& entry : ready->committed)
    unapplied_memory_ += unapplied_.emplace_back(std::move(entry)).memory();
  apply_slice();
  for (const raft::GrantedRead& read : ready->reads) {
    lease_timers_.on_granted(read);
    reads_.on_granted(read);
  }
  for (const RequestId read : ready->lost_reads) {
    lease_timers_.on_lost(read);
    reads_.on_lost(read);
  }
}

void StoreDriver::apply_slice() {
  const std::uint64_t slice = options_.slice_keys;
  kv::Work work(slice);
  std::size_t entries = 0;
  for (; entries < limits::kCommittedEntries && !unapplied_.empty(); ++entries) {
    if (!work.is_left() || replication_.waits_for_disk() || !apply(unapplied_.front(), work)) break;
    const ByteView done = unapplied_.front().payload();
    kv::is_call(done) ? work.spend_decoding(done.size()) : work.spend_bytes(done.size());
    unapplied_memory_ -= unapplied_.front().memory();
    unapplied_.pop_front();
  }
  work_ += slice - work.left();
  // Freeing history gets twice the work allowance that applying has used, to keep up with the
  // writes. If no entry was completed, nothing is freed, so as not to delay a large entry that
  // later entries wait for.
  kv::Work freeing(entries == 0 ? 0 : 2 * std::max<std::uint64_t>(entries, slice - work.left()));
  free(freeing);
  // The store can outgrow a learner's memory, because the leader respects only the voters' limits.
  const std::uint64_t limit = options_.memory_limit;
  const kv::Table& table = machine_.store().keys();
  const std::uint64_t held =
      machine_.store().memory() + table.history_memory() - table.tombstone_memory();
  if (held > store_room(limit))
    replication_.stop_after_turn(does_not_fit("the store", {held, held}, limit));
}

// Returns false if the entry is not fully applied yet: `work` is used up, the entry waits for a
// sweep, a backup or memory, or the entry is unreadable.
bool StoreDriver::apply(const raft::Entry& entry, kv::Work& work) {
  VESPER_CHECK(entry.index() == applied_.next() && entry.index() <= raft_.commit());
  const auto& [origin, lease, compacts, began_at] = machine_.last_call();
  if (!machine_.is_busy() && !machine_.is_settled() &&
      (replication_.is_snapshot_postponed() || !machine_.may_begin(entry.payload()))) {
    return false;
  }
  if (!machine_.is_busy() && (budget_.must_pause(entry.payload()) || backups_.is_awaiting_state()))
    return false;
  kv::Verdict verdict = kv::Verdict::kNone;
  if (entry.has_command() && !machine_.is_busy()) {
    const auto begun = machine_.begin(entry.index(), entry.shared_payload(), entry.term());
    if (!begun.ok()) {
      replication_.stop_after_turn(unreadable_entry(entry, begun.error()));
      return false;
    }
    verdict = begun.value();
    if (origin) writes_.on_judged(*origin, verdict);
    if (verdict == kv::Verdict::kNone) {
      const auto checkpoint = kv::decode_lease_checkpoint(entry.payload());
      if (checkpoint) work.spend(checkpoint->deadlines.size());
    }
  }
  if (machine_.is_busy()) {
    const bool is_awaited = origin && writes_.awaits(*origin);
    if (!is_awaited) machine_.execution().drop_outcome();
    machine_.go_on(work);
    if (machine_.is_busy()) {
      lease_timers_.on_ended(machine_.own_lease_changes().ended);
      return false;
    }
    verdict = kv::Verdict::kApplied;
    if (is_awaited) writes_.on_done(answer_of(machine_.execution(), entry.index()));
    if (lease != 0) lease_timers_.on_lease(lease);
    if (origin && compacts) {
      const auto failure = machine_.execution().failure();
      if (!failure || failure == kv::Failure::kCompacted)
        compactor_.on_client_compaction(context_.now());
    }
  }
  lease_timers_.on_ended(machine_.own_lease_changes().ended);
  lease_timers_.on_begun(machine_.own_lease_changes().begun);
  applied_ = entry.index();
  replication_.on_applied(entry, verdict);
  writes_.on_applied(entry.position(), verdict);
  return true;
}

void StoreDriver::follow(Replication::StoreChange change) {
  if (change == Replication::StoreChange::kNone) return;
  backups_.release_store();
  reads_.on_restored();
  if (change == Replication::StoreChange::kFreed) return;
  unapplied_.clear();
  unapplied_memory_ = 0;
  writes_.on_restored();
}

// --- Serving ---

void StoreDriver::serve(Instant now) {
  budget_.on_disk_room(replication_.store_limits().size);
  expire(now);
  next_slice_ = Instant::never();
  if (replication_.is_reloading()) return watches_.expire(now);
  // The order of these calls matters: watchers wait for the sweep, and history can be freed only
  // after its readers have passed it.
  const Urgency urgency =
      std::max({sweep(), answer_clients(now), serve_backups(now), free_history(now)});
  const bool may_apply = !unapplied_.empty() && !replication_.waits_for_disk() &&
                         (machine_.is_busy() || !budget_.must_pause(unapplied_.front().payload()));
  if (urgency == Urgency::kLeisure) next_slice_ = now + raft_.config().waits.of(kFreeingPause);
  if (urgency == Urgency::kAtOnce || may_apply) next_slice_ = now + options_.slice_pause;
}

// Asks for another turn even if this slice ends the sweep, because a snapshot may be waiting for
// that end.
StoreDriver::Urgency StoreDriver::sweep() {
  if (!machine_.store().keys().is_sweeping()) return Urgency::kNone;
  const bool is_awaited =
      !unapplied_.empty() || watches_.has_streams() || backups_.is_awaiting_state();
  machine_.sweep(kv::Work(is_awaited ? options_.slice_keys : options_.slice_keys / 8 + 1));
  return is_awaited ? Urgency::kAtOnce : Urgency::kLeisure;
}

StoreDriver::Urgency StoreDriver::answer_clients(Instant now) {
  if (budget_.is_tight()) reads_.release_history();
  const bool has_reads = reads_.serve();
  const bool has_watches = watches_.serve(now, raft_.leader());
  watches_.expire(now);
  const bool has_leases = lease_timers_.serve(now);
  return has_reads || has_watches || has_leases ? Urgency::kAtOnce : Urgency::kNone;
}

StoreDriver::Urgency StoreDriver::free_history(Instant now) {
  const bool is_tight = budget_.is_tight();
  budget_.shortage() == Shortage::kLasting ? watches_.abandon_history()
                                           : watches_.release_history(now);
  kv::Work work(is_tight ? 2 * options_.slice_keys : options_.slice_keys / 16 + 1);
  const bool has_garbage = free(work);
  budget_.note_shortage(now, applied_);
  if (is_tight && has_garbage) return Urgency::kAtOnce;
  return has_garbage ? Urgency::kLeisure : Urgency::kNone;
}

bool StoreDriver::free(kv::Work& work) {
  const kv::Revision kept = std::min(reads_.oldest_revision(), watches_.oldest_revision());
  if (backups_.empty()) return machine_.free(budget_.freeing_limit(kept), work);
  const bool follows = backups_.follow(work);
  const std::optional<kv::Revision> oldest = backups_.oldest_revision();
  return (oldest && machine_.free(budget_.freeing_limit(std::min(kept, *oldest)), work)) || follows;
}

void StoreDriver::expire(Instant now) {
  writes_.expire(now);
  reads_.expire(now);
  backups_.expire_requests(now);
  keep_alives_.expire(now);
}

void StoreDriver::end_requests() {
  backups_.release_store();
  expire(Instant::never());
  watches_.reject_polls();
}

Instant StoreDriver::next_deadline() const {
  if (raft_.has_more_committed() && room_to_apply() > 0) return context_.now();
  return std::min({writes_.next_deadline(), forwards_.next_deadline(), reads_.next_deadline(),
                   keep_alives_.next_deadline(), watches_.next_deadline(), backups_.next_deadline(),
                   next_slice_});
}

// An unapplied entry that is also in the Raft log's cache is counted twice: here, and in
// Replication::add_memory.
MemoryUse StoreDriver::memory() const {
  MemoryUse use = budget_.use();
  use.backups = backups_.kept_memory();
  use.log = unapplied_memory_;
  use.reads = reads_.memory();
  return use;
}

}  // namespace vesper::node
