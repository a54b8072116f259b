// Random operations on the store, for the clients of a simulation: every kind and every option.
// They are valid, but many fail in the state that they meet. They read any key, and write only keys
// that begin with '~', which the clients of /request do not use.
#pragma once

#include <forward_list>
#include <memory>

#include "core/base/random.h"
#include "core/store/operation.h"

namespace vesper::sim {

inline constexpr std::uint64_t kLeaseIds = 3;  // from 1

struct DrawnCall {
  std::forward_list<std::string> texts;  // `operation` has views into them
  kv::Operation operation;
  std::vector<std::byte> encoded;
  kv::Caller caller;
  std::uint64_t set_up = 0;  // not 0: after it, so many steps of the users' set-up are done
};
using SharedCall = std::shared_ptr<const DrawnCall>;

struct CallMix {
  std::uint64_t keys = 1;
  std::uint64_t writes_ppm = 0;
  std::uint64_t value_bytes = 0;  // at most
  kv::Revision revision = 1;      // the newest that is known: operations name revisions near it
  bool has_users = false;         // calls have callers, and some change the rules
  std::uint64_t set_up = 0;       // the steps that are known to be done
};
SharedCall draw_call(RandomStream& draws, const CallMix& mix);
// Nullptr: the operation fails in every state.
SharedCall copy_call(std::string_view operation, kv::Caller caller);
// Often root. Its name lives for ever.
kv::Caller draw_caller(RandomStream& draws);

// The key with this number. The order of the keys is that of their numbers.
std::string call_key(std::uint64_t number);

}  // namespace vesper::sim
