#include "core/node/driver/lease_timers.h"

#include "core/node/api/policy.h"

namespace vesper::node {

namespace {

Instant end_of(const kv::Lease& lease, Instant now) {
  const Duration longest = Instant::never() - std::max(now, Instant());
  return now + std::min(Duration::seconds(lease.seconds), longest);
}

}  // namespace

// Ensures: leading_ is set if the result is true, and belongs to this term.
bool LeaseTimers::leads() {
  const raft::Raft& raft = in_.raft;
  if (leading_ && (!raft.is_leader() || leading_->term != raft.term())) {
    if (!leading_->timers.empty()) retired_.push_back(std::move(*leading_));
    leading_.reset();
  }
  if (raft.is_leader() && !leading_) {
    const Instant now = in_.clock.now();
    tenures_.observe(raft, now);
    leading_ = Leading{raft.term(), now, tenures_.of_predecessor(raft)};
    leading_->awaited = std::get<raft::Leader>(raft.role()).first_of_term;
  }
  return raft.is_leader();
}

// --- Timers ---

LeaseTimers::Timer& LeaseTimers::start(const kv::Lease& lease, Instant now) {
  VESPER_CHECK(leading_->clock.has_value());
  const auto [place, is_new] = leading_->timers.try_emplace(lease.id);
  Timer& timer = place->second;
  if (!is_new) return timer;
  timer = {lease, end_of(lease, now), checkpoint_time(lease, !leading_->has_all, now)};
  if (timer.has_deadline()) {
    timer.ends = std::min(timer.ends, leading_->clock->instant(lease.deadline));
    ++leading_->deadlines;
  }
  schedule(timer, timer.next_event());
  return timer;
}

void LeaseTimers::schedule(Timer& timer, Instant at) {
  if (timer.due) leading_->due.erase({*timer.due, timer.lease.id});
  leading_->due.emplace(*(timer.due = at), timer.lease.id);
}

// Nullptr: there is no such lease.
LeaseTimers::Timer* LeaseTimers::timer_of(kv::LeaseId id, Instant now) {
  if (const auto found = leading_->timers.find(id); found != leading_->timers.end()) {
    return &found->second;
  }
  const auto lease = in_.machine.store().lease(id);  // a new leader may not have listed it
  return lease ? &start(*lease, now) : nullptr;
}

void LeaseTimers::on_lease(kv::LeaseId id) {
  if (!leads() || !leading_->clock) return;
  if (const auto lease = in_.machine.store().lease(id)) {
    start(*lease, in_.clock.now());
  } else {
    stop(id);
  }
}

void LeaseTimers::stop(kv::LeaseId id) {
  const auto gone = leading_->timers.extract(id);
  if (!gone) return;
  if (gone.mapped().due) leading_->due.erase({*gone.mapped().due, id});
  if (gone.mapped().has_deadline()) --leading_->deadlines;
  leading_->renewed.erase(id);
}

void LeaseTimers::on_ended(std::vector<kv::LeaseId>& leases) {
  if (!leases.empty() && leads()) {
    for (const kv::LeaseId id : leases) stop(id);
  }
  leases.clear();
}

void LeaseTimers::on_begun(std::vector<kv::LeaseId>& leases) {
  if (!leases.empty() && leads() && leading_->clock) {
    const Instant now = in_.clock.now();
    // A new leader may have listed the lease, and started its timer, during an earlier slice.
    for (const kv::LeaseId id : leases) {
      if (Timer* const timer = timer_of(id, now)) timer->ends = end_of(timer->lease, now);
    }
  }
  leases.clear();
}

// --- Renewals ---

// Nullopt: the answer must wait for an entry, which ends the lease or removes its deadline.
std::optional<LeaseTime> LeaseTimers::answer(KeepAlive asked, Instant now) {
  Timer* const timer = timer_of(asked.lease, now);
  // The entry in progress may have ended a key's own lease, but the key is still visible.
  if (timer == nullptr) return in_.machine.is_busy() ? std::nullopt : std::optional(LeaseTime());
  if (!timer->due) return std::nullopt;
  if (asked.renews) {
    timer->ends = std::max(timer->ends, end_of(timer->lease, now));
    timer->checkpoint_at = checkpoint_time(timer->lease, /*is_inherited=*/false, now);
    if (timer->has_deadline()) leading_->renewed.insert(asked.lease);
  }
  if (leading_->renewed.contains(asked.lease) || timer->removal > in_.applied) return std::nullopt;
  const std::int64_t left = std::max(timer->ends - now, Duration()).nanoseconds() / 1'000'000'000;
  return LeaseTime{timer->lease.seconds, left};
}

// So that no lease ends while its keep-alive waits for the check.
void LeaseTimers::renew_at_once(const LeaseRequest& request, Instant now) {
  for (const KeepAlive asked : request.questions) answer(asked, now);
}

void LeaseTimers::on_request(NodeId from, LeaseRequest request) {
  if (!leads()) return;
  if (leading_->clock) renew_at_once(request, in_.clock.now());
  std::erase_if(leading_->requests, [from](const auto& each) { return each.first == from; });
  leading_->requests.emplace_back(from, std::move(request));
}

void LeaseTimers::on_granted(raft::GrantedRead read) {
  if (leads() && leading_->check && leading_->check->read == read.request) {
    leading_->check->index = read.index;
  }
}

void LeaseTimers::on_lost(RequestId read) {
  if (leads() && leading_->check && leading_->check->read == read) leading_->check.reset();
}

bool LeaseTimers::serve(Instant now) {
  if (!leads()) return has_work_;
  // The entry that it has waited for is applied, and more may be due.
  if (leading_->awaited && *leading_->awaited <= in_.applied) has_work_ = true;
  std::optional<Check>& check = leading_->check;
  if (!check || !check->index || *check->index > in_.applied) return has_work_;
  if (check->removal.entry > in_.applied && now < check->removal.overdue) return has_work_;
  for (const auto& [from, request] : check->requests) {
    LeaseReply reply{.batch = request.batch};
    for (const KeepAlive asked : request.questions) reply.times.push_back(answer(asked, now));
    in_.peers.send_frame(from, std::move(reply));
  }
  note_stall(check->began, now);
  leading_->checked = check->began;
  check.reset();
  const bool is_due = !leading_->due.empty() && leading_->due.begin()->first <= now;
  return has_work_ || is_due || is_clock_due(now) || !leading_->requests.empty();
}

// --- Checkpoints ---

// For a lease whose time begins now.
Instant LeaseTimers::checkpoint_time(const kv::Lease& lease, bool is_inherited, Instant now) const {
  const Duration time = Duration::seconds(lease.seconds);
  if (time > kv::kLeaseClockMax / 2) return Instant::never();
  // This term may be too short as well. The keep-alives that have waited for a leader come first.
  if (is_inherited && leading_->previous_term / 2 < time)
    return now + in_.raft.config().heartbeat_interval;
  const Duration interval = in_.options.lease_checkpoint_interval;
  return interval == Duration() ? Instant::never() : now + interval;
}

bool LeaseTimers::is_clock_due(Instant by) const {
  return leading_->deadlines > 0 && leading_->clock->is_due(served_until(by));
}

bool LeaseTimers::propose(kv::LeaseCheckpoint checkpoint, Instant now) {
  Leading& own = *leading_;
  std::ranges::sort(checkpoint.deadlines, {}, &kv::LeaseDeadline::lease);
  std::vector<std::byte> command;
  kv::encode_lease_checkpoint(checkpoint, command);
  const bool is_taken = kv::decode_lease_checkpoint(command) && !in_.log.propose({command}, now);
  if (!is_taken) own.rests_until = now + policy::kLeaseRetry.in(in_.raft.config());
  for (const kv::LeaseDeadline& each : checkpoint.deadlines) {
    Timer& timer = own.timers.at(each.lease);
    VESPER_CHECK(timer.has_deadline() == (each.at == Duration()));
    if (is_taken) {
      timer.lease.deadline = each.at;
      timer.has_deadline() ? ++own.deadlines : --own.deadlines;
      if (own.renewed.erase(each.lease) == 1) timer.removal = in_.raft.log().last_index();
    }
    if (timer.due) schedule(timer, timer.next_event());
  }
  return is_taken;
}

void LeaseTimers::remove_deadlines(Instant now) {
  Leading& own = *leading_;
  while (!own.renewed.empty() && now >= own.rests_until) {
    kv::LeaseCheckpoint removal;
    for (const kv::LeaseId id : own.renewed) {
      removal.deadlines.push_back({id, own.timers.at(id).lease.serial, {}});
      if (removal.deadlines.size() == in_.options.lease_batch) break;
    }
    if (!propose(std::move(removal), now)) return;
    own.last_removal = {in_.raft.log().last_index(), now + in_.raft.config().election_timeout_min};
  }
}

// --- Ends ---

// A grace is never extended, so a leader that is always slow still ends leases.
void LeaseTimers::note_stall(Instant since, Instant now) {
  const raft::RaftConfig& times = in_.raft.config();
  std::optional<Stall>& stall = leading_->stall;
  if (stall && stall->grace_ends <= now) stall.reset();
  if (!stall && now - since > in_.raft.round_interval() * 2)
    stall = Stall{since, now + times.election_timeout_min};
}

Instant LeaseTimers::served_until(Instant at) const {
  return leading_->stall ? std::min(at, leading_->stall->began) : at;
}

// Nullptr: no end or checkpoint is due by then, or the work is used up.
LeaseTimers::Timer* LeaseTimers::first_due(Instant by, kv::Work& work) {
  for (auto& due = leading_->due; work.is_left() && !due.empty() && due.begin()->first <= by;) {
    Timer& timer = leading_->timers.at(due.begin()->second);
    if (timer.next_event() == timer.due) return &timer;
    schedule(timer, timer.next_event());
    work.spend();
  }
  return nullptr;
}

// Only a few ends are in the log at a time, so that the clients' writes do not wait behind many
// thousands. Below that limit, an end waits for an earlier checkpoint, but not for earlier ends.
std::uint64_t LeaseTimers::ending_max() const {
  return std::max<std::uint64_t>(in_.options.slice_keys / 4, 8) + 1;
}

void LeaseTimers::propose_due(Instant by, Instant now) {
  Leading& own = *leading_;
  VESPER_CHECK(own.renewed.empty());  // or the clock would approach their deadlines
  // With time for the holder to find the next leader.
  const Duration grace = in_.raft.config().election_timeout_max;
  kv::LeaseCheckpoint checkpoint{.clock = own.clock->reading(by)};
  kv::Work work(in_.options.slice_keys);
  while (own.ending.size() < ending_max() &&
         checkpoint.deadlines.size() < in_.options.lease_batch) {
    Timer* const timer = first_due(by, work);
    if (timer == nullptr) break;
    if (timer->ends > by) {
      checkpoint.deadlines.push_back(
          {timer->lease.id, timer->lease.serial, own.clock->reading(timer->ends) + grace});
      schedule(*timer, timer->ends);
      continue;
    }
    // With the serial: the log may already have another lease with this id.
    if (!in_.log.propose_own({kv::Revoke{timer->lease.id, timer->lease.serial}}, now)) {
      own.rests_until = now + policy::kLeaseRetry.in(in_.raft.config());
      break;
    }
    own.ending.push_back(in_.raft.log().last_index());
    own.due.erase(own.due.begin());
    timer->due.reset();
  }
  if (own.ending.size() >= ending_max()) own.awaited = own.ending.front();
  if (checkpoint.deadlines.empty() && !is_clock_due(by)) return;
  if (!propose(std::move(checkpoint), now)) return;
  own.awaited = in_.raft.log().last_index();
  own.clock->on_stored(by);
}

void LeaseTimers::run_turn(Instant now) {
  kv::Work work(in_.options.slice_keys);
  tenures_.observe(in_.raft, now);
  if (leads()) lead(now, work);
  for (; !retired_.empty() && work.is_left(); work.spend()) {
    Leading& old = retired_.front();
    if (!old.due.empty()) old.due.erase(old.due.begin());
    old.timers.erase(old.timers.begin());
    if (old.timers.empty()) retired_.pop_front();
  }
  has_work_ = !work.is_left();
}

void LeaseTimers::lead(Instant now, kv::Work& work) {
  Leading& own = *leading_;
  note_stall(std::exchange(own.last_turn, now), now);
  if (own.awaited <= in_.applied) own.awaited.reset();
  while (!own.ending.empty() && own.ending.front() <= in_.applied) own.ending.pop_front();
  if (!own.clock) {
    // No client can renew a lease during a migration.
    if (own.awaited || !in_.machine.is_migrated()) return;
    own.clock.emplace(in_.machine.store().lease_clock(), now, in_.raft.config());
    for (const auto& [from, request] : own.requests) renew_at_once(request, now);
  }
  if (!own.has_all) {
    std::vector<kv::Record> found;
    const bool has_more = in_.machine.store().list_leases(own.listed, work, found);
    for (const kv::Record& each : found) start(kv::lease_in(each), now);
    own.has_all = !has_more;
  }
  remove_deadlines(now);
  const auto may_propose = [&] { return !own.awaited && now >= own.rests_until; };
  // Only after a check: a leader that was paused or cut off first hears the waiting keep-alives.
  if (own.checked && may_propose()) propose_due(served_until(*own.checked), now);
  own.checked.reset();
  const auto is_due = [&] { return first_due(served_until(now), work) || is_clock_due(now); };
  if (own.check || (own.requests.empty() && !(may_propose() && is_due()))) return;
  const RequestId read = in_.read_index.next_id();
  if (!in_.read_index.ask(in_.clock.now())) return;
  own.check = Check{read, now, std::exchange(own.requests, {}), {}, own.last_removal};
}

void LeaseTimers::verify() const {
  for (const Leading& old : retired_) VESPER_CHECK(!old.timers.empty());
  if (!leading_) return;
  const Leading& own = *leading_;
  VESPER_CHECK(own.clock || own.timers.empty());
  VESPER_CHECK(own.ending.size() < ending_max() + (own.awaited ? 1 : 0));
  std::size_t due = 0;
  std::uint64_t deadlines = 0;
  for (const auto& [id, timer] : own.timers) {
    if (timer.has_deadline()) ++deadlines;
    if (!timer.due) continue;
    ++due;
    VESPER_CHECK(own.due.contains({*timer.due, id}) && *timer.due <= timer.ends);
  }
  VESPER_CHECK(own.due.size() == due && own.deadlines == deadlines);
  for (const kv::LeaseId id : own.renewed) VESPER_CHECK(own.timers.at(id).has_deadline());
  if (!in_.raft.is_leader() || own.term != in_.raft.term() || in_.machine.is_busy()) return;
  // A lease without a timer would never end.
  VESPER_CHECK(!own.has_all || own.timers.size() == in_.machine.store().lease_count());
  for (const auto& [id, timer] : own.timers) {
    const auto lease = in_.machine.store().lease(id);
    VESPER_CHECK(lease && lease->serial == timer.lease.serial);
  }
}

}  // namespace vesper::node
