// Keeps a token invalid for good once a fault has injected the error `invalid_token` for it. A
// member gives equal tokens to all logins of a user at about the same time, so a new login could
// get the invalid token again. In that case the client gets an alias, which translate() turns back
// into the genuine token before a member sees it.
#pragma once

#include <map>
#include <set>

#include "core/service/passwords.h"

namespace vesper::sim {

class EndedTokens {
 public:
  void end(const service::Authorization& presented) {
    if (const auto* token = std::get_if<service::Token>(&presented)) ended_.insert(*token);
  }

  // The token to give to the client: the genuine token, or an alias if the genuine token has ended.
  service::Token for_client(const service::Token& genuine) {
    service::Token alias = genuine;
    while (ended_.contains(alias)) ++alias.expires;
    if (alias != genuine) genuine_.emplace(alias, genuine);
    return alias;
  }

  // Turns what a client presents into what the member sees. An ended token gets a wrong proof, so
  // that the member itself decides which calls fail, and how.
  void translate(service::Authorization& presented) const {
    auto* const token = std::get_if<service::Token>(&presented);
    if (token == nullptr) return;
    if (ended_.contains(*token)) {
      token->proof = {};
    } else if (const auto alias = genuine_.find(*token); alias != genuine_.end()) {
      *token = alias->second;
    }
  }

 private:
  std::set<service::Token> ended_;
  std::map<service::Token, service::Token> genuine_;  // by alias
};

}  // namespace vesper::sim
