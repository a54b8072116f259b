// Decides which user the credentials of an attempt prove, and what that user may do. The decision
// follows from the access rules in the model of the store, and from the lifetimes of tokens.
#pragma once

#include "sim/check/service/facts.h"

namespace vesper::sim {

struct Tokens {
  // The lifetime of a token at one member, by that member's wall clock. Only bounds of the expiry
  // are known, because a call uses its token at some unknown time between the call's start and end.
  struct Life {
    std::uint64_t valid_before = 0;
    std::uint64_t expired_at = 0;  // unless a call with it is open
    int open_calls = 0;
  };
  // The bounds of RulesModel::disablings when the token was made.
  struct Epoch {
    std::uint64_t least = 0;
    std::uint64_t most = UINT64_MAX;  // no bound before cluster version 4: tokens stay valid
  };
  std::map<service::Token, Epoch> epochs;
  std::map<service::Token, std::string> verifiers;  // at the login
  std::map<service::Token, CallRef> logins;
  std::map<NodeId, std::map<service::Token, Life>> lives;
};

class Identity {
 public:
  Identity(const Facts& facts, Tokens& tokens, const Attempt& attempt);
  // The attempt is over.
  void close();

  const std::string& user() const { return user_; }
  // Its token had expired for certain when the attempt began.
  bool has_expired() const { return has_expired_; }
  // Whether the credentials count at this moment, and their user may do this.
  bool may(const kv::Operation& operation, Moment at) const;
  bool user_may(const kv::Operation& operation, Moment at) const {
    return !facts_.model.refusal(operation, {user_}, at);
  }
  // Whether, in each state since this entry, the access rules were enabled and the credentials were
  // valid.
  bool is_proved_since(Index entry) const;
  bool may_have_expired() const;
  // The member has accepted the token, at this time or later.
  void on_used(std::uint64_t wall);
  // The login, and the change of the rules that decides about the operation.
  Witnesses witnesses(const kv::Operation& operation) const;

 private:
  bool is_proved(const RulesModel& rules) const;
  std::uint64_t wall_now() const { return wall_seconds(facts_.world, member_); }

  const Facts& facts_;
  const Tokens& tokens_;
  const NodeId member_;
  const service::Authorization said_;
  std::string user_;
  std::optional<std::string> verifier_;  // of a token that a login has given
  Tokens::Life* life_ = nullptr;
  std::uint64_t disablings_ = 0;  // that both the login and the member knew at the start
  bool is_invalid_ = false;       // no member has made the token
  bool has_expired_ = false;
};

}  // namespace vesper::sim
