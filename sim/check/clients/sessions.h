// Checks the state machine's verdicts on puts that belong to client sessions. It remembers each
// request number until no attempt with it is left.
//   exactly-once    a request takes effect at most once over all its attempts, and only while its
//                   session exists; the verdicts "applied before", "another body" and "too low" are
//                   correct; a client that follows the rules is refused only with "expired"
//   session-in-use  a session expires only to make room for a new one, and only if it is the least
//                   recently used of an owner who has the most
// AppliedChecker owns it and reports each index to it once.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "core/store/command.h"
#include "core/store/sessions.h"
#include "sim/check/violation.h"

namespace vesper::sim {

class SessionChecker {
 public:
  // `sessions_max`: the limit that the nodes use.
  SessionChecker(Violations& violations, std::size_t sessions_max)
      : sessions_max_(sessions_max), violations_(violations) {}

  // The history begins with the sessions of a backup, or of a forced node.
  void begin_with(const kv::Sessions& sessions);
  void on_opened(Index index, OwnerId owner);
  // `body`: kv::pair_hash of the put's key and value, with the lowest bit set.
  void on_judged(Index index, kv::IdempotencyKey once, std::uint64_t body, kv::Verdict verdict);
  // No attempt of the request is left.
  void forget(kv::IdempotencyKey once) { applied_.erase(once); }
  // The client was refused with this verdict.
  void on_told(OperationId id, kv::Verdict refusal);

 private:
  void check_expiry(Index index, SessionId session, kv::Verdict verdict);
  void expire_one();
  // Empty if the verdict is correct.
  std::string why_wrong(kv::IdempotencyKey once, std::uint64_t body, kv::Verdict verdict) const;

  std::set<SessionId> issued_;
  std::map<kv::IdempotencyKey, std::uint64_t> applied_;  // the body that was applied
  std::map<SessionId, RequestNumber> highest_;           // the highest number applied
  // The bodies that a session may still keep, also of requests that are over. A client of another
  // history may have got the same session id.
  std::map<SessionId, std::map<RequestNumber, std::uint64_t>> recent_;
  struct Kept {
    OwnerId owner;
    Index last_use;
  };
  std::map<SessionId, Kept> kept_;  // the sessions that must not have expired
  std::size_t sessions_max_;
  Violations& violations_;
};

}  // namespace vesper::sim
