// Finds the first key of an encoded operation without the cost of decoding it, for logs and load
// reports (core/service/request_traits.h). The code is in operation_bytes.cc.
#pragma once

#include "core/store/operation.h"

namespace vesper::kv {

// Returns the first key or range that the operation compares, reads or writes, as views into
// `operation`. The result is empty if the operation names no key.
KeyRange first_keys(ByteView operation);

}  // namespace vesper::kv
