// The model of request validation: which operations must fail in every state, under the given
// RequestLimits. The model shares only the types, their encoding and the limits with core/store.
#pragma once

#include <set>

#include "core/store/operation.h"

namespace vesper::sim {

// The reasons why an operation is invalid; empty if it is valid. The store may report any of them.
using Flaws = std::set<kv::Failure>;
// Returns the flaws of the operation in `encoded`. Fills `decoded` with views into
// `encoded`, as far as decoding succeeds.
Flaws flaws_of(ByteView encoded, kv::Operation& decoded, RequestLimits most = {});

}  // namespace vesper::sim
