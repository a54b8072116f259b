// Handles one call, from its request to its end. This base class does the work that all calls
// share: the budgets, the deadline, authentication, and tracking whether the call may have taken
// effect. Each kind of request has a subclass, which sends requests to the node and continues in
// callbacks.
#pragma once

#include <memory>

#include "core/node/api/store_options.h"
#include "core/service/authenticator.h"
#include "core/service/call_budgets.h"
#include "core/service/fitness.h"
#include "core/service/node_client.h"
#include "core/service/replies.h"
#include "core/service/timers.h"
#include "core/service/winners.h"

namespace vesper::service {

enum class Phase : std::uint8_t {
  kStarting,  // the node has not yet found a leader and applied its log
  kServing,
  kDraining,
};

// The parts of the service that handlers use. They all outlive the handlers.
struct Context {
  const Config config;
  const node::StoreOptions store_options;
  const WaitScales waits;
  const Duration election_timeout_min;
  const Phase& phase;
  const Instant& knew_leader_at;  // when the node last knew a leader; initially, its start time
  const Replica& replica;
  NodeClient& node;
  Peers& peers;
  Cryptography& crypto;
  Timers& timers;
  CallBudgets& budgets;
  Authenticator& authenticator;
  Fitness& fitness;
  Winners& winners;
  const std::shared_ptr<EventCache> event_cache;  // replies may outlive the service
};

struct Opening {
  const Context& context;
  CallOptions options;
  std::unique_ptr<Responder> responder;
  std::function<void()> on_over;  // called when the call has ended, or was cancelled
  bool awaits_events = false;     // once the call is long-lived, it waits for changes of keys
};

// Hold a shared pointer to a handler while calling it, because the service drops its own pointer
// when the call ends.
class Handler : public std::enable_shared_from_this<Handler> {
 public:
  explicit Handler(Opening&& opening, Need need = Need::kUser, Wait wait = Wait::kThroughElection);
  virtual ~Handler() = default;

  // Service forwards its inputs to these functions; service.h describes them.
  virtual void start();
  virtual void on_message(const Message& /*message*/) {}
  virtual void on_half_close() {}
  void on_written();
  void cancel();
  virtual void on_drain();
  void on_stop();
  // Continues, delays or ends the call, after the member's Fitness has changed.
  void follow_fitness();
  std::size_t memory() const { return ticket_.bytes.amount(); }

  // Requires: the call is not over, and NodeClient has no answer due.
  virtual void verify() const;

 protected:
  using Step = std::function<void()>;
  using Outcome = std::shared_ptr<kv::Outcome>;

  // Does the work of the call. Called after authentication.
  virtual void run() = 0;
  // Called when the node has started, and has a leader if the call needs one.
  virtual void on_node_ready() { authenticate(); }
  virtual void on_refused(const RpcError& error) { finish(error); }
  // Called when the call has failed or was cancelled.
  virtual void on_abandoned() {}

  void await_node(bool waits_for_start);
  // Checks the credentials, and then calls `run` or `on_refused`.
  void authenticate();
  // Like `authenticate`, but uses this node's copy of the access rules even if that copy is
  // outdated.
  void authenticate_locally();

  const node::NodeView& view() const { return context_.replica.view(); }
  const kv::Store* store() const { return context_.replica.store(); }
  // This node's revision, which may be stale.
  kv::Revision revision() const { return store() == nullptr ? 0 : store()->keys().revision(); }

  // --- The caller ---
  Authenticator& authenticator() const { return context_.authenticator; }
  kv::Caller caller() const { return caller_.view(); }
  node::Requester requester() const;
  // Records a use of the caller's token. Returns false if the token has expired.
  bool use_token() { return authenticator().keep_alive(options_.credentials.authorization); }
  // Returns a failure if this node's access rules deny the operation, or the caller's token has
  // expired.
  std::optional<kv::Failure> refusal_of(const kv::Operation& operation);
  // For Executed::may_read.
  bool may_read_result(const Execute& operation) const;
  // From now on only the user's rights count, and a new password does not end the call.
  void outlive_password() { caller_.password = 0; }
  // Sets the caller, for a call that has checked a password itself.
  void act_as(kv::KeptCaller proved) { caller_ = std::move(proved); }

  // --- Steps. No step begins or continues after the call is over ---
  // Wraps a callback. The wrapper keeps the handler alive, and does nothing once the call is over.
  auto while_open(auto then) {
    return [self = shared_from_this(), then = std::move(then)](const auto& result) {
      if (!self->is_over_) then(result);
    };
  }
  RequestId ask_any(const node::Request& request, auto then) {
    return is_over_ ? RequestId() : context_.node.ask(request, while_open(std::move(then)));
  }
  // Calls `then` if the answer has the type Wanted. Any other answer ends the call with an error.
  template <class Wanted>
  RequestId ask(const node::Request& request, auto then) {
    return ask_any(request, [this, then = std::move(then)](const node::Answer& answer) {
      const auto* wanted = std::get_if<Wanted>(&answer);
      wanted != nullptr ? then(*wanted) : fail(answer);
    });
  }
  // Sends the request to the node, and ignores the answer.
  void tell(const node::Request& request);
  // Executes an operation, and passes its outcome to `then`. Only one operation may be in progress.
  // A failure ends the call. If the call ends first, the operation is cancelled. But if `if_over`
  // is set, the operation continues, and `if_over` gets the outcome.
  using Then = std::function<void(const Outcome&)>;
  void execute(const Execute& operation, Then then, Then if_over = {});
  // Calls `then` once the node has caught up with the state that it had before its restart.
  void when_current(Step then);
  // Calls `then` once the node has applied all entries that were committed before now.
  void after_read_index(Step then);
  // Like after_read_index, but ends the call if the caller no longer has the necessary rights.
  void after_rights_check(Step then);
  // Calls `then` after the pause. Only one pause may be pending.
  void after(Duration pause, Step then);
  // Calls `then` once the transport has sent all replies.
  void when_written(Step then);
  // The call's stream of watchers in the node; the first use opens it.
  RequestId stream();

  // --- The call's budgets and state ---
  // Sets the memory that is charged to the call. Returns false if the budget has no room for
  // `bytes`.
  bool hold(std::size_t bytes) { return ticket_.bytes.resize(kOwnBytes + bytes); }
  // Charges the call to the budget of requests, and ends the call if the budget is full. A
  // long-lived call is charged only while it `is_waiting` for the store. Returns false if the call
  // is over.
  bool count_request(bool is_waiting);
  void set_effect(Effect effect);
  void set_long_lived();

  // --- Replies ---
  std::size_t unsent() const { return is_over_ ? 0 : responder_->unsent(); }
  // Only a long-lived call may have several replies, or succeed without one.
  void send(kv::Revision at, ReplyBody body);
  // Sends the last reply.
  void reply(kv::Revision at, ReplyBody body = Done());
  void finish(std::optional<RpcError> error = {});
  // Requires: the answer is a reason for a failure, and not a result.
  virtual void fail(const node::Answer& answer);
  bool is_over() const { return is_over_; }

  const Context& context_;
  const CallOptions options_;

 private:
  static constexpr std::size_t kOwnBytes = 4096;

  void set_timer(Timers::Timer& timer, Duration pause, Step then);
  void after_barrier(const node::Request& barrier, Step then);
  // Whether a step with this access must not begin now. The caller then passes the step to `defer`.
  bool is_unfit_for(kv::Access access) const;
  void defer(kv::Access access, Step step);
  void arm_patience();
  void end_read();
  bool would_miss_events() const;
  void run_as(kv::KeptCaller&& admitted);
  void on_deadline();
  void cancel_operation();
  void release(bool is_abandoned);

  const Need need_;
  const Wait wait_;
  const std::unique_ptr<Responder> responder_;
  const Step on_over_;
  const bool awaits_events_;
  CallBudgets::Ticket ticket_{context_.budgets, options_.credentials.client};
  Timers::Timer deadline_{context_.timers};
  Timers::Timer next_step_{context_.timers};
  Timers::Timer patience_{context_.timers};  // sends the client away from an unproven member
  std::vector<Step> deferred_;               // steps that wait for a change of the Fitness
  std::size_t reads_ = 0;                    // linearizable reads in progress
  Step on_written_;
  kv::KeptCaller caller_;
  std::optional<RequestId> operation_;  // the operation in progress, if it may be cancelled
  std::optional<RequestId> stream_;
  Effect effect_ = Effect::kNone;
  bool is_long_lived_ = false;
  bool has_replied_ = false;
  bool is_overdue_ = false;
  bool is_over_ = false;
};

// A handler that keeps its request.
template <class Asked>
class HandlerOf : public Handler {
 public:
  HandlerOf(Opening&& opening, Asked request, Need need = Need::kUser,
            Wait wait = Wait::kThroughElection)
      : Handler(std::move(opening), need, wait), request_(std::move(request)) {}

 protected:
  Asked request_;
};

}  // namespace vesper::service
