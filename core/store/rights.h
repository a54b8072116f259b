// Which rights an operation needs. It needs those of both branches of each transaction, so that the
// answer does not depend on keys that the caller may not read.
#pragma once

#include "core/store/store.h"

namespace vesper::kv {

// Why the rules of this store do not let the caller do it.
std::optional<Failure> refusal_of(const Operation& operation, Caller caller, const Store& store);

}  // namespace vesper::kv
