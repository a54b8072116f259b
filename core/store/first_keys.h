// Finds the first key of an encoded operation, without the cost of decoding it
// (operation_bytes.cc).
#pragma once

#include "core/store/operation.h"

namespace vesper::kv {

// The first key or range that it compares, reads or writes, as views into the bytes; empty: none.
KeyRange first_keys(ByteView operation);

}  // namespace vesper::kv
