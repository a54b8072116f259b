#include "core/service/handler.h"

#include "core/node/api/policy.h"
#include "core/store/first_keys.h"
#include "core/store/rights.h"

namespace vesper::service {

constexpr FixedWait kStartPause{WaitKind::kPoll, Duration::milliseconds(20)};
// The server must not end a write with DEADLINE_EXCEEDED, because clients would retry it
// (without_retry_signal). So a write ends this long after its deadline, and the client's own timer
// usually fires first and reports the timeout.
constexpr FixedWait kWriteDeadlineGrace{WaitKind::kDeadlineGrace, Duration::milliseconds(250)};

namespace {

std::string_view claimed_user(const Credentials& credentials) {
  if (const auto* token = std::get_if<Token>(&credentials.authorization)) return token->user;
  if (const auto* given = std::get_if<Password>(&credentials.authorization)) return given->user;
  return credentials.certificate;
}

}  // namespace

// --- The start ---

Handler::Handler(Opening&& opening, Need need, Wait wait)
    : context_(opening.context),
      options_(std::move(opening.options)),
      need_(need),
      wait_(wait),
      responder_(std::move(opening.responder)),
      on_over_(std::move(opening.on_over)),
      awaits_events_(opening.awaits_events) {
  if (options_.timeout) deadline_.set(*options_.timeout, [this] { on_deadline(); });
}

void Handler::start() {
  // A call that needs no login, such as status or member list, is charged to the memory budget
  // instead of the budget of requests, if the memory budget has room. So such calls work even while
  // writes use up the budget of requests.
  if ((need_ == Need::kNothing && hold(0)) || count_request(true))
    await_node(options_.needs_leader);
}

// Waits until the node can serve this call. A call that needs a leader waits while the node starts,
// instead of failing with "no leader". Calls with Wait::kBriefly do not wait for the store to be
// current: they need a leader anyway, and the authenticator never uses outdated RBAC rules for
// them.
void Handler::await_node(bool waits_for_start) {
  const bool needs_store = need_ != Need::kNothing && wait_ == Wait::kThroughElection;
  if (context_.phase == Phase::kStarting && (waits_for_start || (needs_store && !store())))
    return after(context_.waits.of(kStartPause),
                 [this, waits_for_start] { await_node(waits_for_start); });
  if (options_.needs_leader && !view().leader) return finish(no_leader());
  // As in etcd, a watch may begin without a leader.
  if (awaits_events_ && options_.rotates && view().leader && is_unfit_for(kv::Access::kRead))
    return defer(kv::Access::kRead, [this] { await_node(false); });
  if (!needs_store || view().is_current) return on_node_ready();
  when_current([this] { on_node_ready(); });
}

void Handler::authenticate() {
  if (auto known = authenticator().admit_now(options_.credentials, need_))
    return run_as(std::move(*known));
  after_read_index([this] { authenticate_locally(); });
}

void Handler::authenticate_locally() {
  const auto then = [this](Or<kv::KeptCaller> result) {
    const auto* const error = std::get_if<RpcError>(&result);
    if (error == nullptr) return run_as(std::get<kv::KeptCaller>(std::move(result)));
    // kPermissionDenied implies valid credentials, because rights are checked after authentication.
    responder_->on_caller(claimed_user(options_.credentials),
                          error->code == Code::kPermissionDenied);
    on_refused(*error);
  };
  authenticator().admit(options_.credentials, need_, while_open(then));
}

void Handler::run_as(kv::KeptCaller&& admitted) {
  caller_ = std::move(admitted);
  if (!is_over_ && !caller_.user.empty()) responder_->on_caller(caller_.user, true);
  run();
}

std::optional<kv::Failure> Handler::refusal_of(const kv::Operation& operation) {
  if (!authenticator().users().is_enabled()) return std::nullopt;
  if (!use_token()) return kv::Failure::kOldPassword;
  return kv::refusal_of(operation, caller(), *store());
}

bool Handler::may_read_result(const Execute& operation) const {
  if (operation.access != kv::Access::kWrite || !authenticator().users().is_enabled()) return true;
  const kv::KeyRange keys = kv::first_keys(operation.operation);
  return keys.key.empty() || !kv::refusal_of({kv::Range{keys}}, caller(), *store());
}

node::Requester Handler::requester() const {
  return {options_.credentials.client, deadline_.time_left()};
}

// --- The call's budgets and state ---

// Calls that wait for a sick or unproven member use up its budget. After "too many requests", a
// client that rotates would try no other member.
bool Handler::count_request(bool is_waiting) {
  if (!ticket_.requests.resize(is_waiting || !is_long_lived_ ? 1 : 0)) {
    // Fitness learns only after this turn that the member has become the leader.
    const bool is_unproven = context_.fitness.is_unproven() && view().leader != view().id;
    const bool goes_elsewhere =
        options_.rotates && effect_ == Effect::kNone && (context_.fitness.is_sick() || is_unproven);
    finish(goes_elsewhere ? try_elsewhere() : too_many_requests());
  }
  return !is_over_;
}

void Handler::set_effect(Effect effect) {
  effect_ = effect;
  if (!is_over_) responder_->on_effect(effect);
}

void Handler::set_long_lived() {
  if (std::exchange(is_long_lived_, true) || !count_request(false)) return;
  responder_->on_long_lived();
  if (context_.phase == Phase::kDraining) on_drain();
  if (awaits_events_) follow_fitness();
}

// --- A member that may be unable to serve (fitness.h) ---

// A call that may already have written always continues, because it cannot be retried at another
// member.
bool Handler::is_unfit_for(kv::Access access) const {
  if (effect_ == Effect::kPossible) return false;
  return context_.fitness.is_sick_for(access) ||
         (options_.rotates && access != kv::Access::kLocalRead && context_.fitness.is_unproven());
}

void Handler::defer(kv::Access access, Step step) {
  if (context_.fitness.is_sick_for(access)) finish(no_leader());
  if (is_over_) return;
  deferred_.push_back(std::move(step));
  arm_patience();
}

// Sets the timer that sends the client to another member. A running timer is never extended, even
// if the leader changes.
void Handler::arm_patience() {
  const Duration longest = context_.store_options.call_timeout;
  const Duration wait =
      context_.fitness.await_proof(std::min(deadline_.time_left().value_or(longest), longest));
  if (!patience_.is_pending() || wait < patience_.time_left())
    set_timer(patience_, wait, [this] { finish(try_elsewhere()); });
}

void Handler::end_read() {
  VESPER_CHECK(reads_ > 0);
  if (--reads_ == 0 && deferred_.empty()) patience_.cancel();
}

// Whether to end a call that waits for events, because this member would deliver them late. The
// client of a plain watch may know no other member, so its call is ended only if no events come at
// all. The call of a candidate for a lock is ended sooner, because a candidate that learns late
// that it has won blocks all other candidates.
bool Handler::would_miss_events() const {
  if (!awaits_events_ || !is_long_lived_) return false;
  if (options_.rotates) return context_.fitness.is_sick();
  const bool minds_delay = options_.needs_leader || effect_ == Effect::kPossible;
  return minds_delay ? context_.fitness.is_sick_for(kv::Access::kRead)
                     : context_.fitness.is_stalled();
}

void Handler::follow_fitness() {
  if (would_miss_events()) return finish(no_leader());
  for (const Step& step : std::exchange(deferred_, {})) {
    if (!is_over_) step();
  }
  if (is_over_) return;
  const Fitness& fitness = context_.fitness;
  if (reads_ > 0 && is_unfit_for(kv::Access::kRead) && (options_.rotates || fitness.is_stalled()))
    return fitness.is_sick_for(kv::Access::kRead) ? finish(no_leader()) : arm_patience();
  if (!deferred_.empty()) return;
  patience_.cancel();
  // A member without a leader may be cut off, so it sends the clients of its streams to another
  // member. It waits a while first, because the whole cluster may lack a leader.
  if (awaits_events_ && is_long_lived_ && options_.rotates && !options_.needs_leader &&
      effect_ == Effect::kNone && !view().leader) {
    const Duration wait =
        std::max(context_.store_options.call_timeout / 2, node::policy::kLeastWaitForProof);
    set_timer(patience_, wait, [this] { finish(try_elsewhere()); });
  }
}

// --- Steps ---

void Handler::tell(const node::Request& request) {
  if (!is_over_) context_.node.ask(request);
}

void Handler::execute(const Execute& operation, Then then, Then if_over) {
  if (is_unfit_for(operation.access))
    return defer(operation.access, [=, this] { execute(operation, then, if_over); });
  if (!count_request(true)) return;
  VESPER_CHECK(!operation_);
  const bool is_cancellable = !if_over;
  const bool is_linearizable_read = operation.access == kv::Access::kRead;
  if (is_linearizable_read) ++reads_;
  auto go_on = [this, self = shared_from_this(), before = effect_, is_linearizable_read,
                then = std::move(then), if_over = std::move(if_over)](const node::Answer& answer) {
    VESPER_CHECK(ticket_.requests.amount() == 1);
    operation_.reset();
    if (is_linearizable_read) end_read();
    if (effect_of(answer) == Effect::kNone) set_effect(before);
    const auto* done = std::get_if<node::Called>(&answer);
    if (done == nullptr) return fail(answer);
    if (count_request(false)) return then(done->outcome);
    if (if_over) if_over(done->outcome);
  };
  if (operation.access == kv::Access::kWrite) set_effect(Effect::kPossible);
  const RequestId id = context_.node.ask(
      node::Call{as_text(operation.operation), caller(), requester()}, std::move(go_on));
  if (is_cancellable) operation_ = id;
}

void Handler::cancel_operation() {
  if (operation_) context_.node.ask(node::Cancel{*std::exchange(operation_, std::nullopt)});
}

void Handler::when_current(Step then) {
  if (view().is_current) return then();
  if (options_.rotates && is_unfit_for(kv::Access::kRead))
    return defer(kv::Access::kRead, [this, then] { when_current(then); });
  after_barrier(local_barrier(), std::move(then));
}

void Handler::after_read_index(Step then) {
  if (is_unfit_for(kv::Access::kRead))
    return defer(kv::Access::kRead, [this, then] { after_read_index(then); });
  ++reads_;
  after_barrier(read_barrier(wait_), [this, then = std::move(then)] {
    end_read();
    then();
  });
}

void Handler::after_barrier(const node::Request& barrier, Step then) {
  if (!count_request(true)) return;
  ask_any(barrier, [this, then = std::move(then)](const node::Answer& answer) {
    count_request(false);
    is_read(answer) ? then() : fail(answer);
  });
}

void Handler::after_rights_check(Step then) {
  after_read_index([this, then = std::move(then)] {
    const auto refusal = authenticator().refusal(caller(), need_);
    refusal ? finish(error_of(*refusal)) : then();
  });
}

void Handler::set_timer(Timers::Timer& timer, Duration pause, Step then) {
  if (is_over_) return;
  timer.set(pause, [this, then = std::move(then)] {
    VESPER_CHECK(!is_over_);
    const auto self = shared_from_this();
    then();
  });
}

void Handler::after(Duration pause, Step then) {
  VESPER_CHECK(!next_step_.is_pending());
  set_timer(next_step_, pause, std::move(then));
}

void Handler::when_written(Step then) {
  if (unsent() == 0) return then();
  on_written_ = std::move(then);
}

void Handler::on_written() {
  if (on_written_) std::exchange(on_written_, {})();
}

RequestId Handler::stream() {
  if (!stream_) stream_ = ask<node::Watching>(node::OpenStream{options_.needs_leader}, [](auto) {});
  return *stream_;
}

// --- Replies, and the end ---

void Handler::send(kv::Revision at, ReplyBody body) {
  if (is_over_) return;
  VESPER_CHECK(is_long_lived_ || !has_replied_);
  has_replied_ = true;
  responder_->send({at, std::move(body)});
}

void Handler::reply(kv::Revision at, ReplyBody body) {
  send(at, std::move(body));
  finish();
}

void Handler::fail(const node::Answer& answer) {
  const bool is_failure = effect_of(answer) == Effect::kNone || is_any_of<node::Unknown>(answer);
  VESPER_CHECK(is_failure);
  if (!is_overdue_ || is_read(answer)) return finish(why_not(answer, view().leader.has_value()));
  // A call that may have written ends later, after kWriteDeadlineGrace.
  if (effect_ == Effect::kNone) finish(deadline_exceeded());
}

void Handler::on_deadline() {
  VESPER_CHECK(!is_over_);
  const auto self = shared_from_this();
  if (effect_ == Effect::kNone) return finish(deadline_exceeded());
  is_overdue_ = true;
  cancel_operation();
  set_timer(deadline_, context_.waits.of(kWriteDeadlineGrace),
            [this] { finish(deadline_exceeded()); });
}

void Handler::on_drain() {
  if (is_long_lived_ || !deferred_.empty()) finish(server_stopped());
}

// A write gets a timeout, which means an unknown outcome, because other nodes may still commit it.
void Handler::on_stop() {
  finish(effect_ == Effect::kPossible ? timed_out() : server_stopped());
}

void Handler::finish(std::optional<RpcError> error) {
  if (is_over_) return;
  VESPER_CHECK(error || has_replied_ || is_long_lived_);
  VESPER_CHECK(error || !operation_);
  const auto is_of_this_member = [&] {
    if (error == server_stopped()) return !is_long_lived_;  // the client resumes a stream anyway
    return (error == no_leader() || error == timed_out()) &&
           (context_.fitness.is_sick() || view().phase == node::Phase::kStopped);
  };
  if (error && options_.rotates && effect_ == Effect::kNone && is_of_this_member())
    error = try_elsewhere();
  release(error.has_value());
  responder_->end({std::move(error), effect_});
}

void Handler::cancel() {
  if (is_over_) return;
  release(true);
  responder_->on_cancelled(effect_);
}

void Handler::release(bool is_abandoned) {
  VESPER_CHECK(!is_over_);
  is_over_ = true;
  deadline_.cancel();
  next_step_.cancel();
  patience_.cancel();
  deferred_.clear();
  cancel_operation();
  if (stream_) context_.node.ask(node::CloseStream{*stream_});
  if (is_abandoned) on_abandoned();
  on_over_();
}

}  // namespace vesper::service
