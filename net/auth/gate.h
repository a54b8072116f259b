// Finds out who sends a request, for all doors: by a token, a password or a certificate. What that
// user may do with keys is decided by the store (core/store/rights.h), at the request's place in
// the log. Service owns it; only the loop's thread calls it.
//
// This node's copy of the rules may be old. So the gate never refuses at once: it first waits until
// the node has everything that was committed before the request.
#pragma once

#include <unordered_map>

#include "core/node/requests.h"
#include "core/store/users.h"
#include "net/auth/hasher.h"
#include "net/auth/need.h"
#include "net/http/grpc.h"

namespace vesper::net {
class Runtime;
}

namespace vesper::net::auth {

// How long the gate may wait for the node: as /request does, or through an election.
enum class Patience : std::uint8_t { kShort, kLong };

template <class Value>
using Or = std::variant<Value, GrpcError>;
template <class Value>
using Then = std::function<void(Or<Value>)>;

class Gate {
 public:
  Gate(Runtime& runtime, std::chrono::seconds token_time);

  // This node's copy.
  const kv::Users& users() const;
  std::optional<kv::Failure> refusal(kv::Caller caller, Need need) const;

  // Nullopt: call admit.
  std::optional<kv::KeptCaller> admit_now(const Credentials& credentials, Need need);
  // These call `then` once, at once or later, and never within a turn of the node.
  void admit(Credentials credentials, Need need, Patience patience, Then<kv::KeptCaller> then);
  void make_token(Password given, std::uint64_t client, Then<std::string> then);
  void make_verifier(std::string password, std::uint64_t client, Then<std::string> then);

  // For a stream that was admitted with this header: counts as a use of its token. False: the token
  // has expired.
  bool keep_alive(const std::string& authorization);
  // For a request that was admitted here and goes on to another member, which has not seen the uses
  // that have kept its token valid.
  std::string for_other_member(const std::string& authorization) const;

  // As in Asker. False: it is not the gate's request.
  bool answered(RequestId id, const node::Answer& answer);
  void after_turn();
  void ended();

 private:
  using WhenCurrent = std::function<void(std::optional<GrpcError>)>;
  struct Login {
    Key fingerprint;
    Key key;
    std::string verifier;
  };
  struct KnownToken {
    kv::KeptCaller caller;
    std::uint64_t expires = 0;  // each use moves it on
  };

  void when_current(Patience patience, WhenCurrent then);
  std::string_view verifier_of(std::string_view user) const;
  std::optional<kv::KeptCaller> identify(const Credentials& credentials);
  std::uint64_t new_expiry() const;
  const KnownToken* use(KnownToken& token) const;
  const KnownToken* use(const Token& token);
  void forget_unused_tokens();
  const Login* known_login(const Password& given, std::uint64_t client);
  void log_in(const Password& given, std::uint64_t client, Then<Login> then);
  void decide(const Credentials& credentials, Need need, Then<kv::KeptCaller> then);

  Runtime& runtime_;
  const std::chrono::seconds token_time_;
  std::unordered_map<std::string, KnownToken> tokens_;  // that were proved; by Token::text
  std::map<std::string, Login, std::less<>> logins_;    // the last good one of each user
  std::map<std::uint64_t, int> misses_;                 // wrong passwords in one second, by client
  std::uint64_t missed_at_ = 0;                         // that second
  bool was_current_ = false;                            // since the start
  std::map<RequestId, WhenCurrent> waiting_;
  std::vector<std::pair<WhenCurrent, std::optional<GrpcError>>> due_;
  Hasher hasher_;
};

}  // namespace vesper::net::auth
