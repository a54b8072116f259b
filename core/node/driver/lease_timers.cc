#include "core/node/driver/lease_timers.h"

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
  if (raft.is_leader() && !leading_)
    leading_ = Leading{.term = raft.term(), .last_turn = in_.clock.now()};
  return raft.is_leader();
}

// --- Timers ---

LeaseTimers::Timer& LeaseTimers::start(const kv::Lease& lease, Instant now) {
  const Instant ends = end_of(lease, now);
  const auto [place, is_new] = leading_->timers.try_emplace(lease.id, Timer{lease, ends, ends});
  if (is_new) leading_->due.emplace(ends, lease.id);
  return place->second;
}

// Nullptr: there is no such lease.
LeaseTimers::Timer* LeaseTimers::timer_of(kv::LeaseId id, Instant now) {
  if (const auto found = leading_->timers.find(id); found != leading_->timers.end()) {
    return &found->second;
  }
  const auto lease = in_.store.lease(id);  // a new leader may not have listed it
  return lease ? &start(*lease, now) : nullptr;
}

void LeaseTimers::on_lease(kv::LeaseId id) {
  if (!leads()) return;
  if (in_.applied.next() == leading_->last_end) has_work_ = true;  // more may be due
  if (const auto lease = in_.store.lease(id)) {
    start(*lease, in_.clock.now());
  } else if (const auto gone = leading_->timers.extract(id); gone && gone.mapped().due) {
    leading_->due.erase({*gone.mapped().due, id});
  }
}

// --- Renewals ---

// Nullopt: its end is proposed, and the answer must wait for the outcome.
std::optional<LeaseTime> LeaseTimers::answer(KeepAlive asked, Instant now) {
  Timer* const timer = timer_of(asked.lease, now);
  if (timer == nullptr) return LeaseTime();
  if (!timer->due) return std::nullopt;
  if (asked.renews) timer->ends = std::max(timer->ends, end_of(timer->lease, now));
  const std::int64_t left = std::max(timer->ends - now, Duration()).nanoseconds() / 1'000'000'000;
  return LeaseTime{timer->lease.seconds, left};
}

void LeaseTimers::on_request(NodeId from, LeaseRequest request) {
  if (!leads()) return;
  // Renewed already now, so that no lease ends while its keep-alive waits for the check.
  const Instant now = in_.clock.now();
  for (const KeepAlive asked : request.questions) answer(asked, now);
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
  std::optional<Check>& check = leading_->check;
  if (!check || !check->index || *check->index > in_.applied) return has_work_;
  for (const auto& [from, request] : check->requests) {
    LeaseReply reply{.batch = request.batch};
    for (const KeepAlive asked : request.questions) reply.times.push_back(answer(asked, now));
    in_.peers.send_frame(from, std::move(reply));
  }
  note_stall(check->began, now);
  leading_->checked = check->began;
  check.reset();
  const bool is_due = !leading_->due.empty() && leading_->due.begin()->first <= now;
  return has_work_ || is_due || !leading_->requests.empty();
}

// --- Ends ---

// A grace is never extended, so a leader that is always slow still ends leases.
void LeaseTimers::note_stall(Instant since, Instant now) {
  const raft::RaftConfig& times = in_.raft.config();
  std::optional<Stall>& stall = leading_->stall;
  if (stall && stall->grace_ends <= now) stall.reset();
  if (!stall && now - since > times.heartbeat_interval * 2)
    stall = Stall{since, now + times.election_timeout_min};
}

// Nullptr: no lease has ended by then, or the work is used up.
LeaseTimers::Timer* LeaseTimers::first_ended(Instant by, kv::Work& work) {
  if (leading_->stall) by = std::min(by, leading_->stall->began);
  for (auto& due = leading_->due; work.is_left() && !due.empty() && due.begin()->first <= by;) {
    Timer& timer = leading_->timers.at(due.begin()->second);
    if (timer.ends == timer.due) return &timer;
    due.erase(due.begin());
    due.emplace(*(timer.due = timer.ends), timer.lease.id);
    work.spend();
  }
  return nullptr;
}

// A few at a time, so that the clients' writes do not wait behind many thousands.
void LeaseTimers::revoke_ended(Instant by, Instant now) {
  kv::Work work(in_.options.slice_keys);
  for (std::uint64_t count = 0; count <= in_.options.slice_keys / 4; ++count) {
    Timer* const timer = first_ended(by, work);
    if (timer == nullptr) return;
    // With the serial: the log may already have another lease with this id.
    if (!in_.log.propose_own({kv::Revoke{timer->lease.id, timer->lease.serial}}, now)) {
      leading_->rests_until = now + in_.raft.config().heartbeat_interval;
      return;
    }
    leading_->last_end = in_.raft.log().last_index();
    leading_->due.erase(leading_->due.begin());
    timer->due.reset();
  }
}

void LeaseTimers::run_turn(Instant now) {
  kv::Work work(in_.options.slice_keys);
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
  if (!own.has_all) {
    std::vector<kv::Record> found;
    own.has_all = !in_.store.list_leases(own.listed, work, found);
    for (const kv::Record& each : found) start(kv::lease_in(each), now);
  }
  const auto may_revoke = [&] { return own.last_end <= in_.applied && now >= own.rests_until; };
  // Only after a check: a leader that was paused or cut off first hears the waiting keep-alives.
  if (own.checked && may_revoke()) revoke_ended(*own.checked, now);
  own.checked.reset();
  if (own.check || (own.requests.empty() && !(may_revoke() && first_ended(now, work)))) return;
  const RequestId read = in_.read_index.next_id();
  if (!in_.read_index.ask(in_.clock.now())) return;
  own.check = Check{read, now, std::exchange(own.requests, {}), {}};
}

}  // namespace vesper::node
