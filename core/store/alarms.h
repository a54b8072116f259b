// The alarms that an operator has raised. They are part of the replicated state, and stop clients'
// writes until they are disarmed. Leases still end, and the leader still compacts. Store owns them.
#pragma once

#include <set>

#include "core/store/operation.h"

namespace vesper::kv {

class Alarms {
 public:
  const std::set<Alarm>& raised() const { return raised_; }
  // NOSPACE stops puts and grants. CORRUPT stops all writes, except those of rules and alarms.
  std::optional<Failure> refusal(const Operation& operation) const;

  std::optional<Failure> check(const SetAlarm& set) const;
  void apply(const SetAlarm& set);

  // For a snapshot: nothing if none is raised. Otherwise a u32 of all ones, with which the encoded
  // users never begin, u8 count, and for each alarm u64 member and u8 kind.
  std::vector<std::byte> encode() const;
  static bool is_at_start_of(ByteView bytes);
  // If that encoding is complete, loads and removes it. Errors: kInvalid.
  Status load(ByteView& bytes);
  // 0 if none is raised.
  std::uint64_t state_hash() const;

 private:
  std::set<Alarm> raised_;
};

}  // namespace vesper::kv
