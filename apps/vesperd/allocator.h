// What a node asks its allocator.
#pragma once

#include <cstdint>

namespace vesper {

// `ulimit -d` and `ulimit -v` count addresses, and the allocator keeps those of free pages.
struct AddressMargin {
  std::uint64_t spare_bytes = UINT64_MAX;  // by which the ulimit exceeds the node's limit of memory
  std::uint64_t request_bytes = 0;         // of the longest request
};

// The addresses of these functions are null in builds with a sanitizer.

// Call it before other threads start.
[[gnu::weak]] void set_address_margin(AddressMargin margin);
// The free bytes in pages that are in use. Beyond the margin, also the runs of free pages that are
// too short for the longest request.
[[gnu::weak]] std::uint64_t heap_fragmentation();

}  // namespace vesper
