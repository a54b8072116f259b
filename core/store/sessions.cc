#include "core/store/sessions.h"

#include <algorithm>

#include "core/base/hash.h"

namespace vesper::kv {

namespace {

// Tags for the parts of the hash.
constexpr std::uint64_t kUse = 1;
constexpr std::uint64_t kKept = 2;
constexpr std::uint64_t kExpiredUpTo = 3;
constexpr std::uint64_t kOwner = 4;

constexpr std::size_t kHeaderBytes = 12;
constexpr std::size_t kSessionBytes = 20;
constexpr std::size_t kKeptBytes = 16;
constexpr std::size_t kOwnerBytes = 8;

std::size_t encoded_bytes(std::size_t sessions, std::size_t numbers, bool has_owners) {
  return kHeaderBytes + sessions * (kSessionBytes + (has_owners ? kOwnerBytes : 0)) +
         numbers * kKeptBytes;
}

Error invalid(const char* why) {
  return {ErrorCode::kInvalid, std::string("sessions: ") + why};
}

}  // namespace

bool is_refusal(Verdict verdict) {
  return verdict >= Verdict::kOtherBody && verdict <= Verdict::kNeverIssued;
}

bool may_have_taken_effect(Verdict verdict) {
  VESPER_CHECK(is_refusal(verdict));
  return verdict == Verdict::kBelowWindow || verdict == Verdict::kExpired;
}

Sessions::Sessions(SessionBounds bounds) : bounds_(bounds) {
  VESPER_CHECK(bounds_.sessions > 0);
  VESPER_CHECK(bounds_.numbers > 0);
}

// --- Entries ---

void Sessions::open(Index index, OwnerId owner) {
  VESPER_CHECK(sessions_.empty() || last_use_ < index);
  if (sessions_.size() >= bounds_.sessions) expire_one();
  const SessionId id(index.value());
  sessions_.emplace_hint(sessions_.end(), id,
                         Session{.last_use = index, .owner = owner, .kept = {}});
  order_.add(owner, index, id);
  last_use_ = index;
  sum_ += use_hash(id, index) + owner_hash(id, owner);
}

Verdict Sessions::judge(Index index, IdempotencyKey once, std::uint64_t body, bool fits) {
  VESPER_CHECK(once.session != SessionId() && once.number != RequestNumber());
  const auto session = sessions_.find(once.session);
  if (session == sessions_.end()) {
    return once.session > highest_expired_ ? Verdict::kNeverIssued : Verdict::kExpired;
  }
  use(session, index);

  std::vector<Kept>& kept = session->second.kept;
  const auto at =
      std::lower_bound(kept.begin(), kept.end(), once.number,
                       [](const Kept& one, RequestNumber number) { return one.number < number; });
  if (at != kept.end() && at->number == once.number) {
    return at->body == body ? Verdict::kRepeated : Verdict::kOtherBody;
  }
  if (at != kept.end() && kept.back().number.value() - once.number.value() >= bounds_.numbers) {
    return Verdict::kBelowWindow;
  }
  if (!fits) return Verdict::kNoSpace;
  keep(session, at, {once.number, body});
  return Verdict::kApplied;
}

void Sessions::use(ById::iterator session, Index index) {
  Index& last_use = session->second.last_use;
  VESPER_CHECK(last_use_ < index);
  sum_ += use_hash(session->first, index) - use_hash(session->first, last_use);
  order_.use(session->second.owner, last_use, index);
  last_use_ = last_use = index;
}

void Sessions::keep(ById::iterator session, std::vector<Kept>::iterator before, Kept added) {
  std::vector<Kept>& kept = session->second.kept;
  kept.insert(before, added);
  sum_ += kept_hash(session->first, added);
  const std::uint64_t highest = kept.back().number.value();
  auto first = kept.begin();
  while (highest - first->number.value() >= bounds_.numbers) {
    sum_ -= kept_hash(session->first, *first);
    ++first;
  }
  kept.erase(kept.begin(), first);
  VESPER_CHECK(kept.size() <= bounds_.numbers);
}

void Sessions::expire_one() {
  const auto expired = sessions_.find(order_.next());
  const SessionId id = expired->first;
  sum_ -= use_hash(id, expired->second.last_use) + owner_hash(id, expired->second.owner);
  for (const Kept& kept : expired->second.kept) sum_ -= kept_hash(id, kept);
  order_.remove(expired->second.owner, expired->second.last_use);
  if (id > highest_expired_) {
    sum_ += expired_hash(id) - expired_hash(highest_expired_);
    highest_expired_ = id;
  }
  sessions_.erase(expired);
}

// --- The hash: a sum over the contents ---

std::uint64_t Sessions::use_hash(SessionId id, Index last_use) {
  return mix64(mix64(kUse, id.value()), last_use.value());
}

std::uint64_t Sessions::owner_hash(SessionId id, OwnerId owner) {
  return owner == OwnerId() ? 0 : mix64(mix64(kOwner, id.value()), owner.value());
}

std::uint64_t Sessions::kept_hash(SessionId id, const Kept& kept) {
  return mix64(mix64(mix64(kKept, id.value()), kept.number.value()), kept.body);
}

std::uint64_t Sessions::expired_hash(SessionId highest) {
  return highest == SessionId() ? 0 : mix64(kExpiredUpTo, highest.value());
}

bool Sessions::is_sound() const {
  std::uint64_t sum = expired_hash(highest_expired_);
  for (const auto& [id, session] : sessions_) {
    sum += use_hash(id, session.last_use) + owner_hash(id, session.owner);
    for (const Kept& kept : session.kept) sum += kept_hash(id, kept);
  }
  return sum == sum_;
}

// --- Snapshots ---

std::size_t Sessions::encoded_bytes_max(SessionBounds bounds) {
  return encoded_bytes(bounds.sessions, bounds.sessions * bounds.numbers, true);
}

void Sessions::encode(std::vector<std::byte>& out) const {
  std::size_t numbers = 0;
  for (const auto& [id, session] : sessions_) numbers += session.kept.size();
  const bool has_owners = order_.has_owners();
  const std::size_t size = encoded_bytes(sessions_.size(), numbers, has_owners);
  const std::size_t begin = out.size();
  out.resize(begin + size);  // one allocation: this runs within a turn

  std::byte* at = out.data() + begin;
  const auto put = [&at](auto value) {
    store_little(at, value);
    at += sizeof value;
  };
  put(highest_expired_.value());
  put(static_cast<std::uint32_t>(sessions_.size()));
  for (const auto& [id, session] : sessions_) {
    put(id.value());
    put(session.last_use.value());
    put(static_cast<std::uint32_t>(session.kept.size()));
    for (const Kept& kept : session.kept) {
      put(kept.number.value());
      put(kept.body);
    }
  }
  if (has_owners) {
    for (const auto& [id, session] : sessions_) put(session.owner.value());
  }
  VESPER_CHECK(at == out.data() + out.size());
}

Result<Sessions> Sessions::decode(ByteView bytes, SessionBounds bounds, Index applied) {
  Sessions sessions(bounds);
  ByteReader in(bytes);
  sessions.highest_expired_ = SessionId(in.u64());
  sessions.sum_ = expired_hash(sessions.highest_expired_);
  const std::uint32_t count = in.u32();
  if (!in.ok()) return invalid("header cut short");
  if (count > bounds.sessions) return invalid("more sessions than the limit");
  for (std::uint32_t i = 0; i < count; ++i) VESPER_TRY(sessions.read_session(in, applied));
  VESPER_TRY(sessions.read_owners(in));
  // A session expires only when a new one is opened: the limit is reached and a higher id exists.
  const SessionId expired = sessions.highest_expired_;
  if (expired != SessionId() &&
      (count < bounds.sessions || sessions.sessions_.count(expired) != 0 ||
       expired >= sessions.sessions_.rbegin()->first)) {
    return invalid("an impossible id of an expired session");
  }
  return sessions;
}

// Also orders the sessions by use.
Status Sessions::read_owners(ByteReader& in) {
  const bool has_owners = in.remaining() > 0;
  if (has_owners && in.remaining() != sessions_.size() * kOwnerBytes) {
    return invalid("extra bytes after the last session");
  }
  std::set<Index> uses;
  for (auto& [id, session] : sessions_) {
    if (has_owners) session.owner = OwnerId(in.u64());
    sum_ += owner_hash(id, session.owner);
    if (!uses.insert(session.last_use).second) {
      return invalid("two sessions with the same last use");
    }
    order_.add(session.owner, session.last_use, id);
    last_use_ = std::max(last_use_, session.last_use);
  }
  if (has_owners && !order_.has_owners()) {
    return invalid("a list of owners without an owner");
  }
  return {};
}

Status Sessions::read_session(ByteReader& in, Index applied) {
  const SessionId id(in.u64());
  Session session;
  session.last_use = Index(in.u64());
  const std::uint32_t count = in.u32();
  if (!in.ok()) return invalid("a session cut short");
  if (id == SessionId() || (!sessions_.empty() && id <= sessions_.rbegin()->first)) {
    return invalid("the ids are not in ascending order");
  }
  if (session.last_use < Index(id.value()) || session.last_use > applied) {
    return invalid("an impossible last use");
  }
  if (count > bounds_.numbers) return invalid("more numbers than the limit");
  // Each put adds at most one number. A full store may have refused all of them.
  const std::uint64_t uses_most = session.last_use.value() - id.value();
  if (count > uses_most) {
    return invalid("the count of numbers does not match the last use");
  }
  if (count > in.remaining() / kKeptBytes) return invalid("numbers cut short");
  session.kept.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    Kept kept;
    kept.number = RequestNumber(in.u64());
    kept.body = in.u64();
    const RequestNumber before = i == 0 ? RequestNumber() : session.kept.back().number;
    if (kept.number <= before) return invalid("the numbers are not in ascending order");
    session.kept.push_back(kept);
    sum_ += kept_hash(id, kept);
  }
  if (count > 0 &&
      session.kept.back().number.value() - session.kept.front().number.value() >= bounds_.numbers) {
    return invalid("a number below the window");
  }
  sum_ += use_hash(id, session.last_use);
  sessions_.emplace_hint(sessions_.end(), id, std::move(session));
  return {};
}

}  // namespace vesper::kv
