// Checks the replies, errors and timing of one attempt of a call. The class Judge has the rules for
// all calls; each family of calls has a subclass.
//   call-error     each error has its documented cause
//   call-hangs     a call that waits only for its node ends in time
//   call-slot      a stream holds none of its connection's slots
//   deadline       a deadline ends a call, neither early nor late
//   has-leader     calls and streams that require a leader (hasleader) end if their member has
//                  none, but not while the member is still starting
//   graceful-stop  a node that drains has no long-lived call
//   access         a call succeeds only if its user has the rights, and is denied only otherwise
//   token          a token is valid while it is in use, and no longer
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
  virtual void on_unsent(std::size_t bytes);
  void on_reply(const service::Reply& reply);
  void on_end(const service::Ending& ending);
  // After on_end, or because it is cancelled.
  void close() { identity_.close(); }
  // Call it often, after the service has run.
  void check_time(Instant next_run);
  const Attempt& attempt() const { return attempt_; }
  const Arrival& opened() const { return opened_; }
  // At least what the call may count against Config::stream_bytes.
  virtual std::uint64_t memory() const { return std::uint64_t{5} * 1024; }

 protected:
  virtual void judge(const service::Reply& reply) = 0;
  virtual bool may_succeed() const { return replies_ == 1; }
  // For the errors that only this family has.
  virtual bool explains(const service::RpcError& /*error*/) const { return false; }
  // Whether its user has lacked a right for the call, since this entry.
  virtual bool lacks_rights(Index since) const;
  virtual void check_progress() {}
  // For the writes that effects.h cannot follow: whether this write may take effect, because the
  // node has not refused it.
  virtual bool may_take_effect() const { return false; }

  // The call is the first witness.
  void report(const char* rule, const std::string& what, const Witnesses& others = {}) const;
  // Reports the reply unless it `holds`.
  void expect(bool holds, const service::Reply& reply, const char* otherwise,
              const char* rule = "reply") const;
  // Nullptr: it is of another kind, which is reported.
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
  // Whether the node has just given such an answer, to a request made since the attempt began.
  bool has_answer(const std::function<bool(const Exchange&)>& fits) const;
  template <class... Kinds>
  bool has_answer_of() const {
    return has_answer([](const Exchange& each) { return is_any_of<Kinds...>(each.answer); });
  }
  // How long the call has waited, in the member's uptime. The wait counts from the latest of
  // `since`, the end of the member's time to start, and the last moment at which the call was
  // blocked.
  Duration waited(Duration since) const;

  const Facts& facts_;
  const MemberFacts& member_;
  const Attempt attempt_;
  const ClientCall& call_ = *attempt_.call;
  const Arrival opened_;
  // Whether the member may hold the call until the member has proved that it keeps up.
  const bool may_await_proof_ = attempt_.options.rotates && !member_.is_proven;
  Identity identity_;
  // An operation that needs the same rights as the call; none: it needs no login.
  std::optional<kv::Operation> needs_;
  bool is_linearizable_ = true;  // otherwise the member's own rules count
  std::int64_t steps_ = 5;       // at most so many requests to the node, one after another
  std::uint64_t replies_ = 0;
  std::size_t unsent_ = 0;
  bool is_half_closed_ = false;
  CallRef judged_{call_.id};  // with the watcher or the keep-alive that is being judged

 private:
  void judge_error(const service::RpcError& error) const;
  void judge_no_leader() const;
  void judge_sent_away() const;
  void judge_refusal(const service::RpcError& error) const;
  bool has_node_failed() const;

  const bool must_fail_;  // it needs a leader, and came to a node that had long been without one
  std::optional<Duration> long_lived_at_;
  Duration blocked_at_;
};

// Stand-ins for the calls that need any user, and root.
inline kv::Operation for_any_user() {
  return {kv::Grant()};
}
inline kv::Operation for_root() {
  return {kv::Compact()};
}

class LockChecker;
// Nullptr: the call is of another family.
std::unique_ptr<Judge> key_judge(const Case& of);
std::unique_ptr<Judge> watch_judge(const Case& of);
std::unique_ptr<Judge> lease_judge(const Case& of);
std::unique_ptr<Judge> election_judge(const Case& of, LockChecker& locks);
std::unique_ptr<Judge> user_judge(const Case& of);
std::unique_ptr<Judge> operator_judge(const Case& of);

}  // namespace vesper::sim
