// Random operations on the store, for the clients of a simulation: every kind and every option.
// They are valid, but many fail in the state that they meet. They read any key, and write only keys
// that begin with '~', which the clients of /request do not use.
#pragma once

#include "core/base/random.h"
#include "sim/service/call.h"

namespace vesper::sim {

inline constexpr std::uint64_t kLeaseIds = 3;  // from 1

struct CallMix {
  std::uint64_t keys = 1;
  std::uint64_t writes_ppm = 0;
  std::uint64_t value_bytes = 0;  // at most
  kv::Revision revision = 1;      // the newest that is known: operations name revisions near it
  bool has_users = false;         // calls have callers, and some change the rules
};
SharedCall draw_call(RandomStream& draws, const CallMix& mix);
// The changes that enable the access rules, one by one. Nullptr: there are no more.
const kv::ChangeRules* set_up_step(std::size_t number);
// The password that a drawn caller has proved. Requires: it has one.
std::string password_of(kv::Caller caller);
// Often root. Its name lives for ever.
kv::Caller draw_caller(RandomStream& draws);

// The key with this number. The order of the keys is that of their numbers.
std::string call_key(std::uint64_t number);

}  // namespace vesper::sim
