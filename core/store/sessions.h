// Client sessions in the replicated state (dissertation section 6.3): a put that a client retries
// takes effect once, even if the leader changes. A client registers a session, whose id is the
// index of the registration's entry. It numbers its requests from 1 and retries each with the same
// number. A session keeps the numbers applied recently, each with a hash of its body. StateMachine
// owns this class and passes it every entry in log order. It uses no clock, so all nodes decide the
// same. A pure value.
//
// The verdict on an entry with (session, number, body). Only kApplied lets the put take effect:
//
//   session        number                     verdict       answer
//   known          above the floor, not kept  kApplied      success
//   known          kept, with the same body   kRepeated     success, as the first time
//   known          kept, with another body    kOtherBody    409, rejected: another body took effect
//   known          at or below the floor      kBelowWindow  409, unknown: it may have been applied
//   maybe expired  any                        kExpired      409, unknown: it may have been applied
//   never issued   any                        kNeverIssued  409, rejected
//
// The floor is `numbers` below the highest number applied: a client may have that many requests in
// flight, in any order. Not every expired id is kept. An unknown id above the highest expired one
// was never issued. For a lower id this is not certain, and kExpired is the safe answer.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "core/base/limits.h"
#include "core/store/command.h"
#include "core/store/expiry_order.h"

namespace vesper::kv {

enum class Verdict : std::uint8_t {
  kNone,     // nothing to decide: a no-op, a check point or invalid bytes
  kApplied,  // took effect; also for a registration
  kRepeated,
  kOtherBody,
  kBelowWindow,
  kExpired,
  kNeverIssued,
  kDenied,   // by the access rules, before the session is looked at
  kStopped,  // by an alarm, also before that
  kNoSpace,  // by the quota; the number stays unused
};
// True for kOtherBody to kNeverIssued.
bool is_refusal(Verdict verdict);
// For a refusal: whether an earlier attempt with this body may have taken effect.
bool may_have_taken_effect(Verdict verdict);

// Part of the replicated state: all nodes must use the same.
struct SessionBounds {
  std::size_t sessions = limits::kSessions;
  std::size_t numbers = limits::kSessionNumbers;
};

class Sessions {
 public:
  explicit Sessions(SessionBounds bounds = {});

  // The entry at `index` registers a session, which gets SessionId(index). If there are too many,
  // one expires: the least recently used of those whose owner has the most. So nobody can make the
  // sessions of others expire by opening many. Every entry that names a session is a use, applied
  // or refused.
  // Requires: index is above that of every earlier entry.
  void open(Index index, OwnerId owner = OwnerId());
  // Decides whether the put at `index` takes effect. kApplied: it does, and its number is kept.
  // `body` is pair_hash of its key and value. Requires: as open; session and number are not 0.
  // A put that does not fit is still recognised as a retry.
  Verdict judge(Index index, IdempotencyKey once, std::uint64_t body, bool fits = true);

  // Whether the session exists, and has another owner.
  bool is_foreign(SessionId id, OwnerId owner) const {
    const auto session = sessions_.find(id);
    return session != sessions_.end() && session->second.owner != owner;
  }

  std::size_t size() const { return sessions_.size(); }
  // A hash of the contents, updated in constant time; 0 if no session was ever opened.
  std::uint64_t state_hash() const { return sum_; }
  // Whether the contents in memory still match the hash. Linear; at the default limits about a
  // millisecond.
  bool is_sound() const;

  // For a snapshot. Appends, little-endian:
  //   u64 highest id expired (0: none), u32 sessions, and each by rising id:
  //   u64 id, u64 index of its last use, u32 numbers kept, and each by rising number:
  //   u64 number, u64 hash of its body
  // and, if any session has an owner, for each by rising id:
  //   u64 its owner (0: none)
  // Each state has one encoding.
  void encode(std::vector<std::byte>& out) const;
  // The length of the longest encoding: 4.3 MB at the default limits.
  static std::size_t encoded_bytes_max(SessionBounds bounds);
  // `bytes` must be exactly one encoding, of sessions that entries up to `applied` can produce.
  // Errors: kInvalid.
  static Result<Sessions> decode(ByteView bytes, SessionBounds bounds, Index applied);

  // `newest` is the last entry that was begun.
  void verify(Index newest) const;

 private:
  struct Kept {
    RequestNumber number;
    std::uint64_t body = 0;
  };
  struct Session {
    Index last_use;
    OwnerId owner;
    std::vector<Kept> kept;  // by rising number, at most bounds_.numbers; the last is the highest
  };
  using ById = std::map<SessionId, Session>;

  void use(ById::iterator session, Index index);
  void keep(ById::iterator session, std::vector<Kept>::iterator before, Kept added);
  void expire_one();
  Status read_session(ByteReader& in, Index applied);
  Status read_owners(ByteReader& in);
  static std::uint64_t use_hash(SessionId id, Index last_use);
  static std::uint64_t owner_hash(SessionId id, OwnerId owner);
  static std::uint64_t kept_hash(SessionId id, const Kept& kept);
  static std::uint64_t expired_hash(SessionId highest);

  SessionBounds bounds_;
  ById sessions_;
  ExpiryOrder order_;
  Index last_use_;             // of any session
  SessionId highest_expired_;  // 0: none
  std::uint64_t sum_ = 0;
};

}  // namespace vesper::kv
