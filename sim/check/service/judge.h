// Checks the replies, errors and timing of one attempt of a client's call. The class Judge has the
// rules for all calls; each family of calls, such as leases, has a subclass. The invariants are:
//   call-error     each error has its documented cause
//   call-hangs     a call that waits only for its node ends in time
//   call-slot      a stream does not count against its connection's limit of concurrent calls
//   deadline       a deadline ends a call, neither early nor late
//   has-leader     calls and streams that require a leader (hasleader) end if their member has
//                  none, but not while the member is still starting
//   graceful-stop  a node that is shutting down (draining) keeps no long-lived call open
//   access         a call succeeds only if its user has the rights, and is denied only if the user
//                  lacks them
//   token          a token is accepted until it expires, and refused afterwards
//   reply          a call that succeeds gets a complete and correct reply
#pragma once

#include "sim/check/service/identity.h"

namespace vesper::sim {

struct Case {
  const Facts& facts;
  const MemberFacts& member;
  Tokens& tokens;
  const Attempt& attempt;
};

class Judge {
 public:
  explicit Judge(const Case& of);
  virtual ~Judge() = default;

  virtual void on_message(const service::Message& /*message*/) {}
  virtual void on_account(std::uint64_t /*bytes*/) const {}
  void on_half_close() { is_half_closed_ = true; }
  void on_long_lived() { long_lived_at_ = member_.uptime; }
  bool is_long_lived() const { return long_lived_at_.has_value(); }
  // Whether the member may still hold the call back until the member is proven.
  bool may_be_awaiting_proof() const;
  virtual void on_unsent(std::size_t bytes);
  void on_reply(const service::Reply& reply);
  void on_end(const service::Ending& ending);
  // Call this after on_end, or when the attempt is cancelled.
  void close() { identity_.close(); }
  // Checks the rules about time. Call this often, after the service has run. `next_run` is when the
  // service plans to run again.
  void check_time(Instant next_run);
  const Attempt& attempt() const { return attempt_; }
  const Arrival& opened() const { return opened_; }
  // An upper bound for the bytes that the service may charge to this call (Config::stream_bytes).
  virtual std::uint64_t memory() const { return std::uint64_t{5} * 1024; }
  // Whether only a limit of the member can explain this end of the call.
  bool claims_limit(const service::Ending& ending) const;

 protected:
  virtual void judge(const service::Reply& reply) = 0;
  virtual bool may_succeed() const { return replies_ == 1; }
  // Whether the error has a valid cause that is specific to this family of calls.
  virtual bool explains(const service::RpcError& /*error*/) const { return false; }
  // Whether the caller has lacked a right for the call, in some state since the entry `since`.
  virtual bool lacks_rights(Index since) const;
  virtual void check_progress() {}
  // Whether the call is a write that the node has not refused, and so may take effect. Only the
  // writes that effects.h does not track need to override this.
  virtual bool may_take_effect() const { return false; }

  // Reports a violation. The report cites this call first, and then `others`.
  void report(const char* rule, const std::string& what, const Witnesses& others = {}) const;
  // Reports a violation unless `holds` is true. `otherwise` says what is wrong with the reply.
  void expect(bool holds, const service::Reply& reply, const char* otherwise,
              const char* rule = "reply") const;
  // Returns the reply's body. If the body has another type, reports a violation and returns
  // nullptr.
  template <class Wanted>
  const Wanted* body_of(const service::Reply& reply) const {
    expect(is_any_of<Wanted>(reply.body), reply, "which is of the wrong kind");
    return std::get_if<Wanted>(&reply.body);
  }
  void expect_current(const service::Reply& reply) const;
  // The member has served this operation. Reports a violation unless the caller had the rights in
  // some state since the entry `since`.
  void expect_rights(const kv::Operation& operation, Index since, const Arrival& asked);
  bool may_be_unknown(Index since) const;
  // Whether the node has just given an answer that satisfies `fits`, to a request that was made
  // after the attempt began.
  bool has_answer(const std::function<bool(const Exchange&)>& fits) const;
  template <class... Kinds>
  bool has_answer_of() const {
    return has_answer([](const Exchange& each) { return is_any_of<Kinds...>(each.answer); });
  }
  // How long the call has waited, in the member's uptime. The wait counts from the latest of
  // `since`, Facts::start_time(), and the last moment at which the call was blocked by unsent
  // replies or by the node's backlog of writes.
  Duration waited(Duration since) const;

  const Facts& facts_;
  const MemberFacts& member_;
  const Attempt attempt_;
  const ClientCall& call_ = *attempt_.call;
  const Arrival opened_;
  // Whether the member may hold the call until the member has proved, with a linearizable read,
  // that it keeps up with its leader (core/service/fitness.h).
  const bool may_await_proof_ = attempt_.options.rotates && !member_.is_proven;
  Identity identity_;
  // An operation that needs the same rights as the call. Empty if the call needs no login.
  std::optional<kv::Operation> needs_;
  bool is_linearizable_ = true;  // if false, the member may use its own, stale access rules
  std::int64_t steps_ = 5;       // the most requests that the call sends to its node in sequence
  std::uint64_t replies_ = 0;
  std::size_t unsent_ = 0;
  bool is_half_closed_ = false;
  // What reports cite: the call and, for a stream, the watcher or keep-alive that is being judged.
  CallRef judged_{call_.id};

 private:
  void judge_error(const service::RpcError& error) const;
  void judge_no_leader() const;
  void judge_sent_away() const;
  bool has_cause_to_send_away() const;
  void judge_refusal(const service::RpcError& error) const;
  bool has_node_failed() const;

  // The call requires a leader, but arrived at a member that had none and was no longer starting.
  const bool must_fail_;
  std::optional<Duration> long_lived_at_;
  Duration blocked_at_;
};

// Values for Judge::needs_: an operation that any user may do, and one that only root may do.
inline kv::Operation for_any_user() {
  return {kv::Grant()};
}
inline kv::Operation for_root() {
  return {kv::Compact()};
}

class LockChecker;
// Each function makes the judge for one family of calls, and returns nullptr for any other call.
std::unique_ptr<Judge> key_judge(const Case& of);
std::unique_ptr<Judge> watch_judge(const Case& of);
std::unique_ptr<Judge> lease_judge(const Case& of);
std::unique_ptr<Judge> election_judge(const Case& of, LockChecker& locks);
std::unique_ptr<Judge> user_judge(const Case& of);
std::unique_ptr<Judge> operator_judge(const Case& of);

}  // namespace vesper::sim
