#include "sim/check/clients/sessions.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace vesper::sim {

// Reads the encoding that core/store/sessions.h describes.
void SessionChecker::begin_with(const kv::Sessions& sessions) {
  std::vector<std::byte> bytes;
  sessions.encode(bytes);
  ByteReader in(bytes);
  in.u64();  // the highest expired id is below that of a session that is kept
  for (std::uint32_t left = in.u32(); left > 0; --left) {
    const SessionId session(in.u64());
    issued_.insert(session);
    kept_[session].last_use = Index(in.u64());
    for (std::uint32_t numbers = in.u32(); numbers > 0; --numbers) {
      const RequestNumber number(in.u64());
      applied_[{session, number}] = recent_[session][number] = in.u64() | 1;
      highest_[session] = number;
    }
  }
  if (in.remaining() == 0) return;
  for (auto& [session, each] : kept_) each.owner = OwnerId(in.u64());
}

void SessionChecker::on_opened(Index index, OwnerId owner) {
  const SessionId session(index.value());
  issued_.insert(session);
  if (kept_.size() >= sessions_max_) expire_one();
  kept_[session] = {owner, index};
}

void SessionChecker::expire_one() {
  std::map<OwnerId, std::size_t> counts;
  std::size_t most = 0;
  for (const auto& [session, each] : kept_) most = std::max(most, ++counts[each.owner]);
  std::map<Index, SessionId> by_use;
  for (const auto& [session, each] : kept_) {
    if (counts[each.owner] == most) by_use.emplace(each.last_use, session);
  }
  if (by_use.empty()) return;
  kept_.erase(by_use.begin()->second);
  recent_.erase(by_use.begin()->second);
}

void SessionChecker::check_expiry(Index index, SessionId session, kv::Verdict verdict) {
  if (issued_.count(session) == 0) return;
  const bool is_kept = kept_.contains(session);
  if (is_kept) kept_[session].last_use = index;
  if (is_kept != (verdict == kv::Verdict::kExpired)) return;
  violations_.report(
      "session-in-use",
      fmt::format("entry {}: session {} {}", index.value(), session.value(),
                  is_kept ? "has expired, but other sessions were unused for longer"
                          : "should have expired, because newer ones took its place"),
      {.entries = {index}, .witnesses = {{index, "gets a wrong verdict"}}});
}

std::string SessionChecker::why_wrong(kv::IdempotencyKey once, std::uint64_t body,
                                      kv::Verdict verdict) const {
  const auto applied = applied_.find(once);
  const bool is_applied = applied != applied_.end();
  const auto highest = highest_.find(once.session);
  switch (verdict) {
    case kv::Verdict::kApplied:
      if (is_applied) return "takes effect a second time";
      if (issued_.count(once.session) == 0) return "takes effect, but its session was never issued";
      return {};
    case kv::Verdict::kRepeated:
      if (!is_applied) return "is taken for a repetition, but was never applied";
      if (applied->second != body) return "is taken for a repetition, but has another body";
      return {};
    case kv::Verdict::kOtherBody: {
      const auto recent = recent_.find(once.session);
      const bool has_other = recent != recent_.end() && recent->second.contains(once.number) &&
                             recent->second.at(once.number) != body;
      return has_other ? std::string() : "is refused because of another body, but there was none";
    }
    case kv::Verdict::kBelowWindow: {
      const bool is_below = highest != highest_.end() && once.number < highest->second;
      return is_below ? std::string() : "is refused as too low, but it is not";
    }
    case kv::Verdict::kExpired:
      // An older id that was never issued may be called expired.
      return !issued_.empty() && once.session < *issued_.rbegin()
                 ? std::string()
                 : "is refused as expired, but no later session was issued";
    case kv::Verdict::kNeverIssued:
      return issued_.count(once.session) == 0
                 ? std::string()
                 : "is refused as never issued, but its session was issued";
    case kv::Verdict::kNoSpace:
      return is_applied ? "is refused for lack of space, but was applied before" : "";
    case kv::Verdict::kNone:
    case kv::Verdict::kDenied:
    case kv::Verdict::kStopped:
      return "is not a command for the node";
  }
  VESPER_UNREACHABLE();
}

void SessionChecker::on_judged(Index index, kv::IdempotencyKey once, std::uint64_t body,
                               kv::Verdict verdict) {
  if (const std::string wrong = why_wrong(once, body, verdict); !wrong.empty()) {
    violations_.report("exactly-once",
                       fmt::format("entry {}, number {} of session {}, {}", index.value(),
                                   once.number.value(), once.session.value(), wrong),
                       {.entries = {index}, .witnesses = {{index, "gets a wrong verdict"}}});
  }
  if (verdict == kv::Verdict::kApplied) {
    applied_.emplace(once, body);
    RequestNumber& highest = highest_[once.session];
    highest = std::max(highest, once.number);
    auto& recent = recent_[once.session];
    recent.emplace(once.number, body);
    if (recent.size() > limits::kSessionNumbers) recent.erase(recent.begin());
  }
  check_expiry(index, once.session, verdict);
}

void SessionChecker::on_told(OperationId id, kv::Verdict refusal) {
  if (refusal == kv::Verdict::kExpired) return;
  violations_.report("exactly-once",
                     fmt::format("a client that follows the rules is refused (verdict {})",
                                 static_cast<unsigned>(refusal)),
                     {.witnesses = {{id, "is refused"}}});
}

}  // namespace vesper::sim
