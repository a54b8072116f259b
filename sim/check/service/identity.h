// Decides which user the credentials of one attempt of a call authenticate, and what that user may
// do. The decision follows from the access rules in the model of the store, and from the lifetimes
// of tokens.
#pragma once

#include <set>

#include "sim/check/service/facts.h"

namespace vesper::sim {

struct Tokens {
  // The lifetime of a token at one member, by that member's wall clock. Only bounds of the expiry
  // are known, because a call uses its token at some unknown time between the call's start and end.
  struct Life {
    std::uint64_t valid_before = 0;
    std::uint64_t expired_at = 0;  // from then on the token is expired, unless a call is using it
    int open_calls = 0;
  };
  // Bounds for how many times authentication had been disabled before the token was made. Disabling
  // authentication again invalidates the token.
  struct Epoch {
    std::uint64_t least = 0;
    std::uint64_t most = UINT64_MAX;
    const StoreModel* counted_in = nullptr;  // the model of the history that has issued the token

    bool is_foreign_to(const StoreModel& model) const {
      return counted_in != nullptr && counted_in != &model;
    }
  };
  std::map<service::Token, Epoch> epochs;
  std::map<service::Token, std::string> verifiers;  // the user's password verifier at the login
  std::map<service::Token, CallRef> logins;
  // Issued by members that no checker follows, so the password verifier at the login is unknown.
  std::set<service::Token> unjudged;
  std::map<NodeId, std::map<service::Token, Life>> lives;
};

class Identity {
 public:
  Identity(const Facts& facts, Tokens& tokens, const Attempt& attempt);
  // Call this when the attempt is over.
  void close();

  const std::string& user() const { return user_; }
  // Whether the attempt's token had certainly expired when the attempt began.
  bool has_expired() const { return has_expired_; }
  // Whether, in the state `at`, the credentials are valid and their user may do the operation.
  // Always true while authentication is disabled.
  bool may(const kv::Operation& operation, Moment at) const;
  bool user_may(const kv::Operation& operation, Moment at) const {
    return !facts_.model.refusal(operation, {user_}, at);
  }
  // Whether, in each state since this entry, the access rules were enabled and the credentials were
  // valid.
  bool is_proved_since(Index entry) const;
  bool may_have_expired() const;
  // Records that the member has accepted the token, at the wall time `wall` or later.
  void on_used(std::uint64_t wall);
  // For the report of a violation: the login that got the token, and the change of the access rules
  // that allows or forbids the operation.
  Witnesses witnesses(const kv::Operation& operation) const;

 private:
  bool is_proved(const RulesModel& rules) const;
  std::uint64_t wall_now() const { return wall_seconds(facts_.world, member_); }

  const Facts& facts_;
  const Tokens& tokens_;
  const NodeId member_;
  const service::Authorization said_;
  std::string user_;
  // The user's password verifier at the login that returned the token, if there was such a login.
  std::optional<std::string> verifier_;
  Tokens::Life* life_ = nullptr;
  // How many times authentication had been disabled. This is the lower of two counts: the count at
  // the token's login, and the member's count when the attempt began.
  std::uint64_t disablings_ = 0;
  // The credentials are garbled, the token is forged, or the member accepts only certificates.
  bool is_invalid_ = false;
  bool has_expired_ = false;
};

}  // namespace vesper::sim
