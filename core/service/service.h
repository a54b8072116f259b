// Serves a member's client calls, from the decoded request to the reply. A transport passes in its
// clients' requests and messages, and gets replies through each call's Responder. The node's owner
// passes in the node's answers, and calls run() after each turn and at next_deadline().
#pragma once

#include "core/node/config.h"
#include "core/service/handler.h"
#include "core/service/unread_results.h"

namespace vesper::service {

using CallId = StrongId<struct CallIdTag>;

class Service {
 public:
  Service(const Config& config, const node::NodeConfig& node_config,
          const Environment& environment);
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  // --- From a transport. Inputs for a call that is over are ignored ---
  // The call may end before this returns.
  CallId open(Request request, CallOptions options, std::unique_ptr<Responder> responder);
  // Requires: the type of `message` matches the kind of stream.
  void on_message(CallId id, const Message& message);
  void on_half_close(CallId id);
  // Call it when the call's Responder::unsent has fallen to 0.
  void on_written(CallId id);
  // The client has cancelled the call, or is gone.
  void cancel(CallId id);
  // Returns the user's name if the credentials can be accepted without waiting. The name is empty
  // while RBAC is disabled.
  std::optional<std::string> user_of(const Credentials& credentials);
  // A transport needs these two to construct an UnreadResults::Result.
  UnreadResults& results() { return results_; }
  UnreadResults::Freed freed() const;

  // --- From the node's owner ---
  // Call it once, after Node::open and before all else.
  void start();
  void on_answer(RequestId id, const node::Answer& answer) { node_.on_answer(id, answer); }
  void on_hashed(const std::optional<Key>& key) { authenticator_.on_hashed(key); }
  void run();
  Instant next_deadline() const;
  // Whether the node knows a leader and has applied what the leader has committed, so a write would
  // work.
  bool is_ready() const;
  // Whether the member sends its clients away (fitness.h).
  bool is_sick() const { return fitness_.is_sick(); }

  // Begins a graceful stop: ends the long-lived calls, and transfers the leadership.
  void drain();
  bool is_draining() const { return phase_ == Phase::kDraining; }
  // Whether the graceful stop is complete. `is_sending`: a transport still has replies for its
  // clients.
  bool may_exit(bool is_sending) const;
  // Call it when the node has stopped answering. Ends all open calls; later calls end immediately.
  void stop();

  // What the service holds for calls. All counts fall to 0 soon after the last call is over.
  struct Usage {
    std::size_t calls = 0;
    std::size_t node_requests = 0;
    std::size_t timers = 0;
    std::size_t clients = 0;
    bool operator==(const Usage&) const = default;
  };
  Usage usage() const { return {calls_.size(), node_.size(), timers_.size(), budgets_.clients()}; }
  // Memory use in bytes. stream_memory includes the streams' watchers and cached events.
  std::uint64_t stream_memory() const { return budgets_.bytes() + context_.event_cache->bytes; }
  std::uint64_t memory_of(CallId id) const { return find(id) ? find(id)->memory() : 0; }
  std::uint64_t result_memory() const { return results_.memory(freed()); }

  // Only the simulator and tests call this function, and only right after run().
  void verify() const;

 private:
  std::shared_ptr<Handler> find(CallId id) const;
  bool is_prepare_due() const;
  void report_pressure();

  const Duration start_time_;
  const MemoryPlan plan_;
  UnreadResults results_;
  Instant shed_at_;
  node::MemoryPressure pressure_;  // the last value reported to the node
  Instant measure_at_;
  Phase phase_ = Phase::kStarting;
  Instant phase_ends_ = Instant::never();  // the time limit for starting or draining
  Instant led_at_;
  bool is_prepared_ = false;  // the node was asked to prepare the stop
  // The order matters: node_ and authenticator_ hold handlers, whose destructors use timers_ and
  // budgets_.
  Timers timers_;
  CallBudgets budgets_;
  NodeClient node_;
  Authenticator authenticator_;
  Fitness fitness_;
  Winners winners_;
  const Context context_;
  CallId last_call_;
  std::map<CallId, std::shared_ptr<Handler>> calls_;
};

}  // namespace vesper::service
